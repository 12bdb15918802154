using Cluster.Storage.Keys.Pages;
using ClusterConnections;

namespace Cluster.Commands.Import;

/// <summary>Finds unknown options without a shard. Only a command's handler knows its options, so that runs on no keys.</summary>
internal sealed class OptionCheck
{
    // Only scripts and commands without keys call the shard.
    private readonly Keyspace _keys = new(new NoKeys(), commands: null!) { HoldsExpiry = true };
    private readonly ReplyBuffer _reply;

    public OptionCheck() => _reply = new ReplyBuffer(_keys);

    /// <summary>False also if the command reads its options only when its key exists.</summary>
    public bool Refuses(DataCommand command, CommandArguments arguments)
    {
        bool mayHaveOptions = command.Syntax.AsSpan().ContainsAnyInRange('A', 'Z')
            && (arguments.Count > Math.Abs(command.Arity) || command.Syntax.Contains('<'));
        if (!mayHaveOptions || command.HasAny(CommandTraits.NoScript) || command.Keys == KeyPositions.NoKey) return false;
        _reply.Clear();
        try
        {
            CommandCall.Run(command, arguments, _keys, protocol: 2, _reply);
        }
        catch (Exception e) when (e is CommandInterruptedException or CommandLimitException)
        {
            _keys.Abandon();
            return false;
        }

        return _reply.Span is [(byte)'-', .. var error, (byte)'\r', (byte)'\n'] && FixedWording.RefusesOption(error);
    }

    /// <summary>Drops writes. It interrupts a command that would read them again.</summary>
    private sealed class NoKeys : IStagedKeys
    {
        public long TimeOfDay => 1_000_000;
        public long ClusterTime => TimeOfDay;
        public Random Random { get; } = new(0);
        public int Shards => 1;
        public int Shard => 0;
        public int Database { get; set; }

        public long ToTimeOfDay(long clusterTime) => clusterTime;
        public long ExpiryOf(long time) => time < 0 ? ClusterTime - time : time;
        public bool Owns(ReadOnlySpan<byte> key) => true;
        public StoredKey Find(ReadOnlySpan<byte> key) => PageKey.Is(key) ? throw Stop() : default;
        public bool TryRead(ReadOnlySpan<byte> key, ByteBuffer to) => Find(key).Exists;
        public StoredKey ReadIf(ReadOnlySpan<byte> key, KeyType type, ByteBuffer to) => Find(key);
        public ReadOnlySpan<byte> NameIn(int database, scoped ReadOnlySpan<byte> key, ByteBuffer buffer) => buffer.Assign(key);
        public PageOwner NewOwner() => new(1, 0);

        public void ReadRange(ReadOnlySpan<byte> key, int offset, Span<byte> to) => throw Stop();
        public ReadOnlySpan<byte> Borrow(scoped ReadOnlySpan<byte> key, int offset, int length) => throw Stop();
        public void Admit(ReadOnlySpan<byte> key, int length) => throw Stop();
        public Span<byte> Rewrite(ReadOnlySpan<byte> key, int length, long expiresAt) => throw Stop();
        public long CountKeys() => throw Stop();
        public ulong ScanKeys(ulong cursor, int count, KeyType? type, ByteBuffer names, bool deletesExpired = false) => throw Stop();
        public bool TryPickKey(ByteBuffer name) => throw Stop();

        public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, byte tag = 0, long expiresAt = 0) { }
        public void Delete(ReadOnlySpan<byte> key) { }
        public void DiscardPages(ReadOnlySpan<byte> key) { }
        public void SwapDatabases(int first, int second) { }
        public void Checkpoint() { }
        public void CheckClock() { }
        public void UseMemory(long bytes) { }
        public void NoteExpiredFields(long count) { }
        public void NotifyFlushed() { }
        public void Notify(KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key) { }

        private static CommandInterruptedException Stop() => new();
    }
}
