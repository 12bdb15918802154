using System.Text;
using Cluster.Commands.Protocol;

namespace Cluster.Server.Users;

/// <summary>An ACL rule that gives a right on the HTTP port, such as `http:view` or `bucket:orders-*`.</summary>
/// <param name="Pattern">The names for which it holds, with one character per byte. Empty for a right without names.</param>
internal sealed record HttpGrant(Right Right, string Pattern)
{
    public const string ResetRule = "resethttp";

    private static readonly (Right Right, string Rule)[] Rules =
    [
        (Right.Metrics, "http:metrics"), (Right.View, "http:view"), (Right.Admin, "http:admin"), (Right.Feed, "feed:"),
        (Right.ReadBucket, "bucket-read:"), (Right.WriteBucket, "bucket:"),
        (Right.ReadDatabase, "sqlite-read:"), (Right.WriteDatabase, "sqlite:"),
    ];

    /// <summary>Null if it is no such rule.</summary>
    public static HttpGrant? Parse(string rule)
    {
        // A description must read back as the same rules.
        if (rule.AsSpan().ContainsAny(" \t\r\n\v\f\0")) return null;
        foreach (var (right, start) in Rules)
        {
            bool hasPattern = rule.Length > start.Length;
            if (rule.StartsWith(start, StringComparison.OrdinalIgnoreCase) && hasPattern == start.EndsWith(':'))
                return new HttpGrant(right, rule[start.Length..]);
        }

        return null;
    }

    public bool Gives(Right needed, string name) =>
        Includes(needed) && (Pattern.Length == 0 || GlobPattern.Matches(Encoding.Latin1.GetBytes(Pattern), Encoding.UTF8.GetBytes(name)));

    /// <summary>Whether it gives that right for the names of its pattern.</summary>
    public bool Includes(Right needed) => Right == needed || (Right, needed)
        is (Right.Admin, Right.View or Right.Metrics or Right.Feed) or (Right.View, Right.Metrics)
        or (Right.WriteBucket, Right.ReadBucket) or (Right.WriteDatabase, Right.ReadDatabase);

    public override string ToString() => Array.Find(Rules, entry => entry.Right == Right).Rule + Pattern;
}
