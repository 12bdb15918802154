using Cluster.Shards.Execution.Reading;

namespace Cluster.Shards.Execution;

/// <summary>What the next command of a batch waits for.</summary>
internal enum Need
{
    /// <summary>All commands are evaluated.</summary>
    Nothing,

    /// <summary>The steps of this turn are spent, or writes are throttled.</summary>
    Turn,

    /// <summary>The log has to advance: until the sweep has emptied a space for FLUSHDB, or the record of a retry is committed.</summary>
    Log,

    /// <summary>A script or function is being read from the first shard.</summary>
    Code,

    Values,

    /// <summary>Values that may lead to further ones, so a worker may be quicker.</summary>
    ValuesOrWorker,

    /// <summary>It takes too long for the actor, or reads more than one fetch holds.</summary>
    Worker,

    /// <summary>It takes too long for the actor, and writes.</summary>
    WorkerToWrite,
}

/// <summary>How far a batch has come. The receiver owns the cold values and the fetch.</summary>
/// <param name="Next">The first command that is not evaluated.</param>
/// <param name="Dependency">When the replies before it may be released.</param>
/// <param name="Cold">The values on disk that are the replies of those commands, or null.</param>
/// <param name="Wanted">The values that the next command and later ones need.</param>
internal readonly record struct Evaluation(
    int Next, ReplyDependency Dependency, List<ColdValue>? Cold, Need Need = Need.Nothing, ValueFetch? Wanted = null);
