using Cluster.Commands.Execution;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Pending;

namespace Cluster.Shards.Execution.Staging;

/// <summary>
/// One run of a long command while its shard serves others (C39). A run that can no longer count goes on for as long as it meets the
/// disk, because that warms the pages of the next one. Its worker writes it, and the actor reads it.
/// </summary>
/// <param name="place">No other run of the shard has it until this one is dropped.</param>
internal sealed class RunBeside(int place)
{
    /// <summary>The places from 0 on that any run may take. Each makes every write a little dearer, and may hold a large reply.</summary>
    public const int SharedPlaces = 4;

    /// <summary>For the writes that have not met the disk. They take turns, because they would compete for keys and for memory.</summary>
    public const int WriterPlace = SharedPlaces;

    /// <summary>
    /// Other records may make owners of pages with the same LSN as a run does. They count from 0, and each place has its own range from
    /// here on. All ranges end below 2²⁰, where those of moved owners begin.
    /// </summary>
    public const uint OwnersFrom = 1 << 19;

    private const uint OwnersPerPlace = 100_000;

    /// <summary>After about 100 ms of work without the disk, the rest of its pages is probably in memory too.</summary>
    private const long WarmSteps = 1_000_000;

    /// <summary>The work that one name from a file outweighs.</summary>
    private const long StepsOfName = 1000;

    private long _stepsSinceDisk = place == WriterPlace ? WarmSteps : 0;
    private volatile bool _isGivenUp;

    public int Place => place;

    public uint FirstOwner => OwnersFrom + (uint)place * OwnersPerPlace;

    /// <summary>The keys that it has looked up or written.</summary>
    public ReadSet Reads { get; } = new();

    public bool HasMetDisk { get; private set; }

    /// <summary>It cannot count, and is stopped: it warms nothing, or has used up its time or its owners.</summary>
    public bool WasFutile { get; private set; }

    /// <summary>The time for runs beside the shard is over. It stops at its next checkpoint.</summary>
    public bool IsGivenUp { get => _isGivenUp; set => _isGivenUp = value; }

    /// <summary>Lets a test write keys in the middle of the run.</summary>
    public Action? BeforeLookup { get; set; }

    public void NoteLookup(in KeyHash hash)
    {
        BeforeLookup?.Invoke();
        Reads.NoteRead(hash);
    }

    public void NoteDiskRead()
    {
        _stepsSinceDisk = 0;
        HasMetDisk = true;
    }

    /// <summary>Other clients keep adding keys, so a few new names must not make a scan look cold for ever.</summary>
    public void NoteNameRead()
    {
        _stepsSinceDisk = Math.Max(0, _stepsSinceDisk - StepsOfName);
        HasMetDisk = true;
    }

    public void NoteOwner(uint number) => WasFutile |= number >= FirstOwner + OwnersPerPlace;

    public void Checkpoint()
    {
        _stepsSinceDisk += Keyspace.StepsPerCheckpoint;
        WasFutile |= _isGivenUp || (_stepsSinceDisk > WarmSteps && Reads.HasConflict);
        if (WasFutile) throw new CommandInterruptedException();
    }
}
