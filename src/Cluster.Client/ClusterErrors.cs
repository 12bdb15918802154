using Cluster.Buckets;
using Cluster.Feed;
using Cluster.Sqlite.Client;
using ClusterConnections;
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
    // This package references neither Akka.NET nor EF Core.
    private const string StaleWriter = "Akka.Persistence.Replicated.StaleWriterException";
    private const string FailedSave = "Microsoft.EntityFrameworkCore.DbUpdateException";
    private const string ConflictingSave = "Microsoft.EntityFrameworkCore.DbUpdateConcurrencyException";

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
        ClusterSqliteException sql => HasCommittedNothing(sql) && !sql.LeavesWrites,

        // A file does not say which statement of the command has failed. A feed's calls are repeated, and act on each shard alone.
        SqliteException or FeedException => false,
        BucketException documents => documents.Error is not (BucketError.UnknownOutcome or BucketError.Failed),
        RedisServerException reply => FixedWording.IsRefusalOfNode(reply.Message),
        RedisCommandException => true,
        RedisConnectionException { FailureType: ConnectionFailureType.AuthenticationFailure, CommandStatus: CommandStatus.WaitingToBeSent }
            => true,

        // A command that was still queued at its timeout may be sent later. The journal repeats commands whatever their outcome was.
        RedisException or TimeoutException or OperationCanceledException or IOException => false,
        AggregateException many => IsRefusal([.. many.InnerExceptions.Select(IsRefusal)]),

        // The repetition of a stored append is stale too, if another actor has deleted its events meanwhile.
        _ when Is(error.GetType(), StaleWriter) => false,
        _ when Is(error.GetType(), FailedSave) => IsRefusedSave(error),
        _ => error.InnerException is { } cause ? IsRefusal(cause) : null,
    };

    private static bool? IsRefusal(bool?[] parts) =>
        Array.TrueForAll(parts, part => part is null) ? null : Array.TrueForAll(parts, part => part == true);

    /// <summary>A save without a transaction or savepoint of its own keeps the rows before the one that has failed.</summary>
    private static bool? IsRefusedSave(Exception save)
    {
        bool? isRefused = save.InnerException switch
        {
            ClusterSqliteException sql => HasCommittedNothing(sql),
            { } cause => IsRefusal(cause),
            null => Is(save.GetType(), ConflictingSave) ? true : null,
        };
        return isRefused == true ? save.Data.Contains(ClusterSqliteException.UndoneSave) : isRefused;
    }

    private static bool HasCommittedNothing(ClusterSqliteException error) => !error.IsOutcomeUnknown && !error.FollowsCommit;

    private static bool Is(Type? type, string name) => type is not null && (type.FullName == name || Is(type.BaseType, name));
}
