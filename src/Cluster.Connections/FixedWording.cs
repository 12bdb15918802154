using System.Text;
using System.Text.RegularExpressions;

namespace ClusterConnections;

/// <summary>
/// The errors that a client can recognise only by their wording (docs/design/errors.md). Either Redis has chosen their code, or programs
/// of 0.6.0 test the text. A change here breaks those programs.
/// </summary>
internal static partial class FixedWording
{
    public const string NoBucket = "the cluster has no bucket ";
    public const string UnknownName = "unknown ";
    public const string PlainHttpRefused = "this node refuses plain HTTP (cluster.http.require-tls): use https://";
    public const string ClosingConnection = "ERR closing the connection";
    public const string ConcernsAllShards = "concerns all shards";

    private const string AfterCommandName = "): ";
    private const string AfterStepKey = "' has failed: ";

    private static readonly byte[] ConcernsAllShardsBytes = Encoding.UTF8.GetBytes(ConcernsAllShards);

    /// <summary>Ends a script's own error, which <see cref="IsRefusalOfNode"/> then never accepts.</summary>
    public static ReadOnlySpan<byte> OfScript => " script: returned after a write"u8;

    public static bool IsNoBucket(string message) => message.StartsWith(NoBucket, StringComparison.Ordinal);

    public static bool IsUnknownName(string message) => message.Contains(UnknownName, StringComparison.Ordinal);

    /// <summary>The refusal of one command in a transaction on documents. Receipts store this text.</summary>
    /// <param name="position">From 0.</param>
    public static string InCommand(int position, string name, string cause) => $"command {position + 1} ({name}{AfterCommandName}{cause}";

    /// <summary>The cause that <see cref="InCommand"/> was given.</summary>
    public static string CauseInCommand(string message) => message.Split(AfterCommandName, 2)[^1];

    /// <summary>The refusal of one step of an import.</summary>
    /// <param name="cause">The error of the step's command.</param>
    public static string InImportStep(string command, string key, string cause) => $"ERR {command} '{key}{AfterStepKey}{cause}";

    /// <summary>The code of the cause that <see cref="InImportStep"/> was given. None for an error that is not of a step.</summary>
    public static RedisCode CodeInImportStep(string error)
    {
        int end = error.LastIndexOf(AfterStepKey, StringComparison.Ordinal);
        return end < 0 ? RedisCode.None : RedisError.CodeOf(error.AsSpan(end + AfterStepKey.Length));
    }

    /// <summary>The node gives up the connection, and the error says nothing about the command.</summary>
    public static bool EndsConnection(string error) =>
        error.StartsWith("ERR max number of clients", StringComparison.Ordinal)
        || error.StartsWith(ClosingConnection, StringComparison.Ordinal);

    public static bool IsExistingLibrary(string error) =>
        error.StartsWith("ERR Library", StringComparison.Ordinal) && error.Contains("already exists", StringComparison.Ordinal);

    public static bool IsMissingDatabase(string error) => error.StartsWith("ERR DB index is out of range", StringComparison.Ordinal);

    public static bool IsMissingLibrary(string error) => error.StartsWith("ERR Library not found", StringComparison.Ordinal);

    /// <summary>A script has reached beyond its shard. Redis Cluster gives that the code ERR.</summary>
    public static bool IsScriptBeyondShard(ReadOnlySpan<byte> error) =>
        error.IndexOf("a non local key"u8) >= 0 || error.IndexOf(ConcernsAllShardsBytes) >= 0;

    /// <summary>The ways in which the commands of Redis refuse an option.</summary>
    public static bool RefusesOption(ReadOnlySpan<byte> error) =>
        error.SequenceEqual("ERR syntax error"u8) || error.StartsWith("ERR Unsupported"u8) || error.StartsWith("ERR Unrecognized"u8)
        || error.StartsWith("ERR Unknown"u8) || error.StartsWith("ERR unknown"u8);

    /// <summary>
    /// The node has refused a command before it ran. A script keeps its writes and may return any error, so a code is not enough. What
    /// redis.pcall can pass on, such as ERR or WRONGTYPE, proves nothing.
    /// </summary>
    public static bool IsRefusalOfNode(string error) => RefusalOfNode().IsMatch(error);

    [GeneratedRegex(
        @"^(?!.* script: )((CLUSTERDOWN|TRYAGAIN|LOADING|NOREPLICAS|MISCONF|SESSIONMOVED) .*\b(shard|(the|this) node)"
        + @"|MOVED \d+ \S+$|CROSSSLOT Keys in request|EXECABORT Transaction discarded|NOSCRIPT No matching script"
        + "|NOAUTH Authentication required|WRONGPASS invalid username)")]
    private static partial Regex RefusalOfNode();
}
