using Cluster.Server.Api.Joining;
using Cluster.Server.Resources;

namespace Cluster.Server.Start;

/// <summary>The token of --join, of the file that it names, or of the variable. No message quotes it.</summary>
internal sealed class TokenSource(string origin, string given)
{
    public const string Variable = "CLUSTER_JOIN";

    /// <summary>Null if neither is there. An empty one still counts: a failed `$(cluster token)` must not found a cluster.</summary>
    public static TokenSource? Of(string? option) =>
        option is not null ? new("--join", option)
        : Environment.GetEnvironmentVariable(Variable) is { } variable ? new(Variable, variable)
        : null;

    /// <summary>For a node that has joined. Its token's file may be gone.</summary>
    public JoinToken? TryRead() => JoinToken.Parse(TextOrNull() ?? "");

    /// <exception cref="NodeRefusedException">It is no token.</exception>
    public JoinToken Read()
    {
        string text = TextOrNull() ?? throw new NodeRefusedException(
            $"{origin}: expected a token, which begins with {JoinToken.Prefix}, or a readable file that has one");
        if (string.IsNullOrWhiteSpace(text)) throw new NodeRefusedException($"{origin}: the token is empty. `cluster token` makes one");
        return JoinToken.Parse(text) ?? throw new NodeRefusedException($"{origin}: the token is mistyped or cut short. Copy it again");
    }

    private string? TextOrNull()
    {
        string text = given.Trim();
        if (!File.Exists(given)) return text is "" || text.StartsWith(JoinToken.Prefix, StringComparison.Ordinal) ? text : null;
        try
        {
            return File.ReadAllText(given);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            return null;
        }
    }
}
