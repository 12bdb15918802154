using Cluster.Storage.Keys.Pending;

namespace Cluster.Shards.Execution.Staging;

/// <summary>
/// One run of a long command while its shard serves others (C39). A run that can no longer count goes on for as long as it meets the
/// disk, because that warms the pages of the next one. Its worker writes it, and the actor reads it.
/// </summary>
/// <param name="mustWrite">The command will stage writes, though perhaps only at its end.</param>
internal sealed class RunBeside(bool mustWrite)
{
    /// <summary>After about 100 ms of work without the disk, the rest of its pages is probably in memory too.</summary>
    private const long WarmSteps = 1_000_000;

    /// <summary>The work that one name from a file outweighs.</summary>
    private const long StepsOfName = 1000;

    private long _stepsSinceDisk;
    private volatile bool _isWarmWrite;
    private volatile bool _isGivenUp;

    public ReadSet Reads { get; } = new();

    public bool HasMetDisk { get; private set; }

    /// <summary>It was stopped, because it could neither count nor warm anything.</summary>
    public bool WasFutile { get; private set; }

    /// <summary>It writes, and does not wait for the disk. Any other write would now undo its work.</summary>
    public bool IsWarmWrite => _isWarmWrite;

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

    public void Checkpoint(bool hasWritten)
    {
        _stepsSinceDisk += Keyspace.StepsPerCheckpoint;
        bool isWarm = _stepsSinceDisk > WarmSteps;
        _isWarmWrite = isWarm && (mustWrite || hasWritten);
        WasFutile |= _isGivenUp || (isWarm && Reads.HasConflict) || (_isWarmWrite && Reads.HasWrites);
        if (WasFutile) throw new CommandInterruptedException();
    }
}
