using Cluster.Buckets;
using Cluster.Feed;
using Cluster.Sqlite.Client;
using Microsoft.Data.Sqlite;
using StackExchange.Redis;

namespace Cluster.Client;

/// <summary>What has become of a write whose call has failed.</summary>
public enum WriteOutcome
{
    /// <summary>It may have been applied. Read before you repeat it.</summary>
    Unknown = 0,

    /// <summary>It has changed nothing, so repeating it cannot apply it twice. The same error may come again.</summary>
    NotApplied = 1,
}

/// <summary>One meaning for the errors of Redis, SQL, EF Core, documents, feeds and the journal.</summary>
public static class ClusterErrors
{
    /// <summary>It looks at inner exceptions too. In doubt, as after a cancellation, the outcome is unknown.</summary>
    /// <returns>Null for an exception that none of the clients throws.</returns>
    public static WriteOutcome? OutcomeOf(Exception exception)
    {
        ArgumentNullException.ThrowIfNull(exception);
        return IsRefusal(exception) switch
        {
            null => null,
            true => WriteOutcome.NotApplied,
            false => WriteOutcome.Unknown,
        };
    }

    private static bool? IsRefusal(Exception error) => error switch
    {
        ClusterSqliteException sql => !sql.IsOutcomeUnknown && !sql.FollowsCommit,
        SqliteException file => file.SqliteErrorCode != SQLitePCL.raw.SQLITE_IOERR,
        BucketException documents => documents.Error is not (BucketError.UnknownOutcome or BucketError.Failed),
        FeedException feed => feed.Error != FeedError.Unavailable,
        RedisServerException reply => IsRefusal(reply.Message),
        RedisCommandException => true,
        RedisConnectionException { FailureType: ConnectionFailureType.AuthenticationFailure, CommandStatus: CommandStatus.WaitingToBeSent }
            => true,

        // A command that was still queued at its timeout may be sent later. The journal repeats commands whatever their outcome was.
        RedisException or TimeoutException or OperationCanceledException or IOException => false,
        AggregateException many => IsRefusal([.. many.InnerExceptions.Select(IsRefusal)]),

        // This package references neither Akka.NET nor EF Core.
        _ when error.GetType().FullName is "Akka.Persistence.Replicated.StaleWriterException"
            or "Microsoft.EntityFrameworkCore.DbUpdateConcurrencyException" => true,
        _ => error.InnerException is { } cause ? IsRefusal(cause) : null,
    };

    private static bool? IsRefusal(bool?[] parts) =>
        Array.TrueForAll(parts, part => part is null) ? null : Array.TrueForAll(parts, part => part == true);

    /// <summary>A script keeps the writes before its error. Codes that no node sends are a script's own.</summary>
    private static bool IsRefusal(string reply) => !reply.Contains(" script: ", StringComparison.Ordinal)
        && reply.Split(' ')[0] is "ERR" or "WRONGTYPE" or "MOVED" or "CROSSSLOT" or "CLUSTERDOWN" or "TRYAGAIN" or "READONLY" or "LOADING"
            or "NOREPLICAS" or "MISCONF" or "OOM" or "BUSY" or "EXECABORT" or "SESSIONMOVED" or "NOAUTH" or "WRONGPASS" or "NOPERM"
            or "NOSCRIPT" or "NOGROUP" or "BUSYGROUP" or "BUSYKEY";
}
