using System.Collections.Concurrent;
using System.Text;
using Cluster.Commands.Placement;
using Cluster.Replication;
using Cluster.Shards.Batches;
using Cluster.Shards.Batches.Routing;
using Cluster.Shards.Contracts;
using Cluster.Shards.Execution;
using Cluster.Shards.Status;

namespace Cluster.Server.Tests.Support;

/// <summary>
/// Stands in for the actors behind a router: one dictionary per shard. By default it answers on the submitting thread; a shard
/// that is held keeps its batches until it is let go.
/// </summary>
internal sealed class FakeShards
{
    private readonly Dictionary<string, byte[]>[] _data;
    private readonly ConcurrentQueue<CommandBatch>[] _held;
    private readonly bool[] _holding;
    private readonly SemaphoreSlim _arrived = new(0);

    public FakeShards(int shards = 4)
        : this(ShardMap.Initial(shards))
    {
    }

    public FakeShards(ShardMap map)
    {
        int shards = map.Shards.Length;
        Router = new ShardRouter(shards, new ShardSettings(), TimeProvider.System);
        Directory = new ShardDirectory(shards);
        Router.Adopt(map);
        Directory.Adopt(map);
        _data = new Dictionary<string, byte[]>[shards];
        _held = new ConcurrentQueue<CommandBatch>[shards];
        _holding = new bool[shards];
        for (int i = 0; i < shards; i++)
        {
            int shard = i;
            _data[i] = [];
            _held[i] = new ConcurrentQueue<CommandBatch>();
            Router.QueueOf(i).Attach(() => Drain(shard));
        }
    }

    public ShardRouter Router { get; }

    public ShardDirectory Directory { get; }

    /// <summary>If set, a shard answers every command with this error.</summary>
    public Func<int, byte[]?> ErrorOf { get; set; } = _ => null;

    public List<(int Shard, bool ReadOnly, int Commands)> Batches { get; } = [];

    public void Hold(int shard) => _holding[shard] = true;

    /// <summary>Waits for a batch at a held shard.</summary>
    public Task<bool> ArrivedAsync() => _arrived.WaitAsync(TimeSpan.FromSeconds(60));

    public WritePolicy LastPolicy { get; private set; }

    public int HeldBatches(int shard) => _held[shard].Count;

    /// <summary>The oldest batch of a held shard.</summary>
    public CommandBatch Held(int shard, int index = 0) => _held[shard].ElementAt(index);

    public void AnswerOldest(int shard)
    {
        if (_held[shard].TryDequeue(out var batch)) Answer(shard, batch);
    }

    public void DeferOldest(int shard)
    {
        if (!_held[shard].TryDequeue(out var batch)) throw new InvalidOperationException("nothing is held");
        batch.Deferral.Begin(0);
        batch.Complete();
    }

    /// <summary>The held shard sends its batches on to its children.</summary>
    public void Seal(int shard)
    {
        while (_held[shard].TryDequeue(out var batch))
        {
            batch.Replies.MoveFrom(0);
            batch.Complete();
        }
    }

    public void Put(int shard, params string[] keys) => Array.ForEach(keys, key => _data[shard][key] = []);

    public void LetGo(int shard)
    {
        _holding[shard] = false;
        while (_held[shard].TryDequeue(out var batch)) Answer(shard, batch);
    }

    private void Drain(int shard)
    {
        var queue = Router.QueueOf(shard);
        queue.BeginDrain();
        while (queue.TryTake(out var batch))
        {
            if (!_holding[shard])
            {
                Answer(shard, batch);
                continue;
            }

            _held[shard].Enqueue(batch);
            _arrived.Release();
        }
    }

    private void Answer(int shard, CommandBatch batch)
    {
        lock (_data)
        {
            Batches.Add((shard, batch.ReadOnly, batch.Count));
            LastPolicy = batch.Policy;
            for (int i = 0; i < batch.Count; i++) Answer(_data[shard], batch, i, ErrorOf(shard));
        }

        batch.Complete();
    }

    private static void Answer(Dictionary<string, byte[]> data, CommandBatch batch, int index, byte[]? error)
    {
        string key = Encoding.Latin1.GetString(batch.Key(index));
        switch (batch[index].Kind)
        {
            case var _ when error is not null:
                batch.Replies.SetError(index, error);
                break;
            case CommandKind.Get when data.TryGetValue(key, out byte[]? value):
                batch.Replies.SetBulk(index, value);
                break;
            case CommandKind.Get:
                batch.Replies.SetNil(index);
                break;
            case CommandKind.Set when batch[index].Flags == CommandFlags.IfAbsent && data.ContainsKey(key):
            case CommandKind.Set when batch[index].Flags == CommandFlags.IfPresent && !data.ContainsKey(key):
                batch.Replies.SetNil(index);
                break;
            case CommandKind.Set:
                data[key] = batch.Value(index).ToArray();
                batch.Replies.SetOk(index);
                break;
            case CommandKind.Delete:
                batch.Replies.SetInteger(index, data.Remove(key) ? 1 : 0);
                break;
            case CommandKind.Exists:
                batch.Replies.SetInteger(index, data.ContainsKey(key) ? 1 : 0);
                break;
            case CommandKind.SetMany:
                var pairs = batch.Arguments.Pairs(index);
                while (pairs.Next()) data[Encoding.Latin1.GetString(pairs.Key)] = pairs.Value.ToArray();
                batch.Replies.SetOk(index);
                break;
            case CommandKind.Count:
                batch.Replies.SetInteger(index, data.Count);
                break;
            case CommandKind.Scan:
                var names = data.Keys.SelectMany(name => BitConverter.GetBytes(name.Length).Concat(Encoding.Latin1.GetBytes(name)));
                batch.Replies.SetBulk(index, [.. new byte[sizeof(long)], .. names]);
                break;
            case CommandKind.FlushAll:
                data.Clear();
                batch.Replies.SetOk(index);
                break;
            default:
                batch.Replies.SetError(index, "ERR the fake does not know this command"u8);
                break;
        }
    }
}
