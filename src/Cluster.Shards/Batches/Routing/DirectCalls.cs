using Cluster.Commands.Execution;
using Cluster.Commands.Protocol;
using Cluster.Commands.Table;
using Cluster.Storage.Keys.Hashing;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Shards.Batches.Routing;

/// <summary>
/// Runs the handlers of <see cref="CommandTraits.Direct"/> commands for a <see cref="DirectReader"/> (C72). It shows them the keys at one
/// commit, and interrupts them for anything else. Each thread has one, which holds no store between two batches.
/// </summary>
internal sealed class DirectCalls : IStagedKeys, IShardCommands
{
    /// <summary>A batch gets one more checkpoint's work for this many commands.</summary>
    private const int CommandsPerCheckpoint = 32;

    private readonly SpaceKeys _keys = new();
    private readonly Keyspace _keyspace;
    private readonly ReplyBuffer _reply;
    private ShardStore _store = null!;
    private Lsn _commit;
    private KeyHash _head;
    private int _space;
    private int _checkpointsLeft;

    public DirectCalls()
    {
        _keyspace = new Keyspace(this, this);
        _reply = new ReplyBuffer(_keyspace);
    }

    public long ClusterTime { get; private set; }

    public long TimeOfDay => throw NeedsShard();

    public Random Random => throw NeedsShard();

    public int Shards => throw NeedsShard();

    public int Shard => throw NeedsShard();

    public int Database { get => throw NeedsShard(); set => throw NeedsShard(); }

    /// <summary>Null unless a connection may run that command of the batch.</summary>
    public static DataCommand? CommandOf(CommandBatch batch, int index) =>
        batch[index].Kind == CommandKind.Call && batch.Arguments.CallArguments(index) is var arguments
        && DataCommands.Find(arguments[0]) is { } command && command.HasAny(CommandTraits.Direct) && command.Accepts(arguments.Count)
            ? command
            : null;

    /// <param name="commit">The store's commit LSN, read before the spaces of the batch's keys were.</param>
    public void Begin(CommandBatch batch, Lsn commit, long now) =>
        (_commit, ClusterTime, _checkpointsLeft) = (commit, now, 1 + batch.Count / CommandsPerCheckpoint);

    /// <summary>Sets the command's reply. Returns false if the shard must run it, as for any error.</summary>
    /// <param name="head">The hash of its key in that space.</param>
    public bool TryRun(ShardStore store, CommandBatch batch, int index, int space, in KeyHash head)
    {
        (_store, _space, _head) = (store, space, head);
        try
        {
            int protocol = (batch[index].Flags & CommandFlags.Resp3) != 0 ? 3 : 2;
            CommandCall.Run(CommandOf(batch, index)!, batch.Arguments.CallArguments(index), _keyspace, protocol, _reply);
            if (_reply.Span[0] == '-') return false;
            batch.Replies.SetResp(index, _reply.Span, hasWritten: false);
            return true;
        }
        catch (Exception error) when (error is CommandInterruptedException or CommandLimitException || CommandCall.IsFault(error))
        {
            return false;
        }
        finally
        {
            _keyspace.Abandon();
            _reply.Reset();
            _store = null!;
        }
    }

    public StoredKey Find(ReadOnlySpan<byte> key)
    {
        key = _keys.Of(_space, key);
        return Describe(key, Lookup(_store.HashOf(key)));
    }

    public StoredKey ReadIf(ReadOnlySpan<byte> key, KeyType type, ByteBuffer to)
    {
        key = _keys.Of(_space, key);
        var hash = _store.HashOf(key);
        var lookup = Lookup(hash);
        var stored = Describe(key, lookup);
        if (stored.Exists && stored.Type == type) Append(key, hash, lookup, to);
        return stored;
    }

    public bool TryRead(ReadOnlySpan<byte> key, ByteBuffer to)
    {
        key = _keys.Of(_space, key);
        var hash = _store.HashOf(key);
        var lookup = Lookup(hash);
        if (lookup.Found) Append(key, hash, lookup, to);
        return lookup.Found;
    }

    public void Checkpoint()
    {
        if (_checkpointsLeft-- <= 0) throw NeedsShard();
    }

    public void UseMemory(long bytes)
    {
        if (bytes > 4L * DirectReader.ReplyBytesMax) throw NeedsShard();
    }

    long IStagedKeys.ToTimeOfDay(long clusterTime) => throw NeedsShard();

    long IStagedKeys.ExpiryOf(long time) => throw NeedsShard();

    bool IStagedKeys.Owns(ReadOnlySpan<byte> key) => throw NeedsShard();

    void IStagedKeys.ReadRange(ReadOnlySpan<byte> key, int offset, Span<byte> to) => throw NeedsShard();

    ReadOnlySpan<byte> IStagedKeys.Borrow(scoped ReadOnlySpan<byte> key, int offset, int length) => throw NeedsShard();

    void IStagedKeys.Admit(ReadOnlySpan<byte> key, int length) => throw NeedsShard();

    Span<byte> IStagedKeys.Rewrite(ReadOnlySpan<byte> key, int length, long expiresAt) => throw NeedsShard();

    void IStagedKeys.DiscardPages(ReadOnlySpan<byte> key) => throw NeedsShard();

    void IStagedKeys.Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, byte tag, long expiresAt) => throw NeedsShard();

    void IStagedKeys.Delete(ReadOnlySpan<byte> key) => throw NeedsShard();

    ReadOnlySpan<byte> IStagedKeys.NameIn(int database, scoped ReadOnlySpan<byte> key, ByteBuffer buffer) => throw NeedsShard();

    void IStagedKeys.SwapDatabases(int first, int second) => throw NeedsShard();

    long IStagedKeys.CountKeys() => throw NeedsShard();

    ulong IStagedKeys.ScanKeys(ulong cursor, int count, KeyType? type, ByteBuffer names, bool deletesExpired) => throw NeedsShard();

    bool IStagedKeys.TryPickKey(ByteBuffer name) => throw NeedsShard();

    PageOwner IStagedKeys.NewOwner() => throw NeedsShard();

    void IStagedKeys.CheckClock() => throw NeedsShard();

    void IStagedKeys.NoteExpiredFields(long count) => throw NeedsShard();

    void IStagedKeys.NotifyFlushed() => throw NeedsShard();

    void IStagedKeys.Notify(KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key) => throw NeedsShard();

    bool IShardCommands.Allows(CommandInfo command, CommandArguments arguments) => throw NeedsShard();

    void IShardCommands.Run(DataCommand command, CommandArguments arguments, int protocol, ReplyBuffer reply) => throw NeedsShard();

    void IShardCommands.Publish(ref CommandCall call) => throw NeedsShard();

    void IShardCommands.AskNode(ref CommandCall call) => throw NeedsShard();

    private static CommandInterruptedException NeedsShard() => new();

    /// <summary>It has no version, so the keyspace keeps no collection for the next command, which may be another store's (C28).</summary>
    private static StoredKey Describe(ReadOnlySpan<byte> key, in KeyLookup lookup) =>
        lookup.Found ? new StoredKey(true, lookup.Tag, Math.Max(0, lookup.ValueLength(key.Length)), lookup.ExpiresAt) : default;

    /// <summary>S40 holds for each lookup, so a handler never meets a head and a page of different commits.</summary>
    private KeyLookup Lookup(in KeyHash hash) =>
        (hash.IsPage || hash == _head) && _store.Settled.TryFindPart(_commit, _head, hash, out var found) ? found : throw NeedsShard();

    private void Append(ReadOnlySpan<byte> key, in KeyHash hash, in KeyLookup lookup, ByteBuffer to)
    {
        int length = Math.Max(0, lookup.ValueLength(key.Length));
        _keyspace.Spend(10 + length / 1024);
        if (length > DirectReader.ReplyBytesMax
            || _store.ReadWholeFromMemory(hash, lookup.Location, key, to.Reserve(length)) != ValueReadOutcome.Copied)
            throw NeedsShard();
    }
}
