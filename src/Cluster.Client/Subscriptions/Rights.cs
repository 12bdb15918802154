using System.Text.RegularExpressions;
using Cluster.Buckets;
using Cluster.Feed;
using Microsoft.Data.Sqlite;

namespace Cluster.Client.Subscriptions;

/// <summary>A node names at most the one rule that a request lacks. A subscription adds all of its rules, for ACL SETUSER.</summary>
internal static partial class Rights
{
    /// <summary>Those of the connection and the lease.</summary>
    public const string Common = $"+@connection +info +journal.lease ~{OwnRedis.KeyPrefix}*";

    /// <summary>The rules end the message, so that no punctuation is copied with them.</summary>
    public static Exception Explain(Exception failure, string rules) => IsRefusal(failure)
        ? new UnauthorizedAccessException(
            $"{failure.Message.TrimEnd('.')}. If the user lacks a right, these are the subscription's ACL rules: {rules}", failure)
        : failure;

    /// <summary>A pattern that matches only this text.</summary>
    public static string Escape(string text) => GlobCharacter().Replace(text, @"\$0");

    /// <summary>A rule cannot have a space.</summary>
    public static string PatternOf(string text) => Escape(text).Replace(' ', '?');

    private static bool IsRefusal(Exception? failure) => failure is not null && (IsRefusal(failure.InnerException) || failure
        is RedisRefusedException or FeedException { Error: FeedError.Refused } or BucketException { Error: BucketError.Denied }
        or SqliteException { SqliteErrorCode: SQLitePCL.raw.SQLITE_AUTH });

    [GeneratedRegex(@"[*?\[\]\\]")]
    private static partial Regex GlobCharacter();
}
