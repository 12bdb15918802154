using System.Globalization;
using System.Text;
using ClusterConnections;

namespace Cluster.Server.Api.Recovery;

/// <summary>Keys that Redis commands can reach: those of a running cluster, or those of a past moment. Calls block.</summary>
internal interface IKeyCommands
{
    /// <summary>
    /// Returns a reply for each command. Commands on different keys may run in any order. A reply is an error only if the key has another
    /// type, or the storage fails, as for a damaged value.
    /// </summary>
    /// <exception cref="KeyRecoveryException">A command got another error, or no reply.</exception>
    RespReply[] Run(int database, IReadOnlyList<KeyCommand> commands);
}

/// <summary>A command, and the key that decides where it runs.</summary>
internal sealed record KeyCommand(byte[] Key, byte[][] Words)
{
    /// <param name="arguments">Bytes, text or numbers.</param>
    public static KeyCommand Of(string name, byte[] key, params object[] arguments) => new(key, WordsOf([name, key, .. arguments]));

    public static byte[][] WordsOf(IEnumerable<object> words) =>
        [.. words.Select(word => word as byte[] ?? Encoding.UTF8.GetBytes(Convert.ToString(word, CultureInfo.InvariantCulture)!))];
}

/// <summary>A restore or an undo of keys cannot go on. What it has written stays, and it can be repeated.</summary>
internal sealed class KeyRecoveryException(string message) : Exception(message)
{
    public static KeyRecoveryException Refused(RespReply error) => new($"the cluster refuses a command: {error.Text}");
}
