using Cluster.Replication.Rounds;
using Cluster.Shards.PubSub;
using Cluster.Storage.Time;

namespace Cluster.Shards.Batches.Routing;

/// <summary>
/// The queues through which all commands enter shards. They live as long as the process, and a rebuilt ActorSystem attaches new actors.
/// The shard decides whether a batch is served here or forwarded.
/// </summary>
internal sealed class ShardRouter
{
    private readonly Lock _gate = new();
    private readonly ShardQueue _administration;
    private readonly ShardSettings _settings;
    private readonly TimeProvider _time;
    private volatile ShardQueue?[] _queues = [];
    private volatile ShardMap _map = null!;

    public ShardRouter(int shards, ShardSettings settings, TimeProvider time)
    {
        (_settings, _time) = (settings, time);
        ReplyMemory = new ReplyMemory(time);
        Code = new SharedCode(this, time);
        _administration = new ShardQueue(ShardId.Meta, batchesMax: 256, bytesMax: 1 << 20, time);
        Adopt(ShardMap.Initial(shards));
        Combiners = new WriteCombiners(this, time);
    }

    /// <summary>Raised after <see cref="Map"/> has changed, on any thread. A handler must not block.</summary>
    internal event Action? MapChanged;

    /// <summary>Gets the exception that has ended a rerouting, on any thread.</summary>
    internal Action<Exception>? Faulted { get; set; }

    /// <summary>How many voters the topology wants for a shard, or 0. Thread-safe.</summary>
    internal Func<int, int> VotersOf { get; set; } = static _ => 0;

    /// <summary>Whether every node can store more than the usual databases. Thread-safe.</summary>
    internal Func<bool> AllowsMoreDatabases { get; set; } = static () => true;

    /// <summary>How many databases clients may use. Once the node serves, it only grows.</summary>
    internal int Databases
    {
        get => Math.Min(Volatile.Read(ref field), AllowsMoreDatabases() ? DatabaseTable.CountMax : DatabaseTable.Usual);
        set => Volatile.Write(ref field, value);
    } = DatabaseTable.Usual;

    /// <summary>The one that stamps this node's records and frames.</summary>
    internal HybridClock? Clock { get; init; }

    /// <summary>In µs. No write so far is dated later, also not by another node's clock.</summary>
    internal long LatestTimeOfDay => Clock!.ToTimeOfDay(Clock.Now) + Clock.SkewMax;

    /// <summary>How many numbers data shards have had. After a move, not all of those serve or run.</summary>
    public int Shards => _queues.Length;

    public WriteCombiners Combiners { get; }

    /// <summary>Carries what clients and shards publish.</summary>
    public Broker Broker { get; } = new();

    /// <summary>Where commands go. It changes at a move's seal, which the node may learn of before the topology has it.</summary>
    internal ShardMap Map => _map;

    /// <summary>One for all shards: their replies share the node's memory and links.</summary>
    internal ReplyMemory ReplyMemory { get; }

    internal SharedCode Code { get; }

    /// <summary><see cref="ShardId.Meta"/>: administrative commands, which the node's topology actor takes.</summary>
    public ShardQueue QueueOf(int shard) => shard == ShardId.Meta ? _administration : _queues[shard] ?? NewQueue(shard);

    /// <summary>For a link: answers a peer's question without a turn of the shard, which stays parked if it is (R27).</summary>
    internal ReadAnswer Answer(int shard, in ReadQuestion question) => (Find(shard)?.Published ?? PublishedTerm.None).AnswerTo(question);

    /// <summary>For a link: completes the reads that this answer confirms.</summary>
    internal void Receive(Guid from, int shard, in ReadAnswer answer) => Find(shard)?.Rounds?.Receive(from, answer);

    /// <summary>Takes that map, unless the present one is of a later stage.</summary>
    internal void Adopt(ShardMap map)
    {
        lock (_gate)
        {
            if (map == _map || map.Stage < _map?.Stage) return;
            var added = Enumerable.Range(_queues.Length, map.Shards.Length - _queues.Length);
            _queues = [.. _queues, .. added.Select(NewQueue)];
            _map = map;
        }

        MapChanged?.Invoke();
    }

    /// <summary>A seal is final, and the children hold their commands until they are open. So the topology need not be awaited.</summary>
    internal void NoteSealed(int shard)
    {
        if (_map is var map && map.Parents.Contains(shard)) Adopt(map.Finished);
    }

    /// <summary>Like <see cref="ShardQueue.Submit"/>, for commands that the shard has deferred. They follow their keys.</summary>
    /// <param name="flushed">All retired shards that have deferred the flush with which the batch begins.</param>
    internal bool Resubmit(int shard, CommandBatch rest, int[]? flushed = null)
    {
        if (_map.Is(shard, ShardLife.Serving)) return QueueOf(shard).Submit(rest);
        rest.Shard = shard;
        new Rerouting(this, rest, flushed).Begin(0);
        return true;
    }

    /// <summary>Gives up the queue of a shard that is gone. A late command gets a new one, which no actor serves either.</summary>
    internal void Forget(int shard)
    {
        Combiners.Forget(shard);
        lock (_gate) _queues[shard] = null;
    }

    /// <summary>A peer may name a shard that this node does not know yet, or any longer.</summary>
    private ShardQueue? Find(int shard) => _queues is var queues && (uint)shard < (uint)queues.Length ? queues[shard] : null;

    private ShardQueue NewQueue(int shard) => new(shard, _settings.QueueBatchesMax, _settings.QueueBytesMax, _time) { Router = this };
}
