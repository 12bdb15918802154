namespace Cluster.Commands.Scripting;

/// <summary>The sources that a shard keeps for EVALSHA, replicated like its keys. When they are too many, the oldest are deleted.</summary>
internal sealed class StoredScripts
{
    private const int CountMax = 4096;
    private const int BytesMax = 32 << 20;

    private static readonly byte[] StateKey = ScriptKeys.Of("sc/state");

    private readonly Keyspace _keys;
    private long _first;
    private long _next;
    private long _bytes;

    private StoredScripts(Keyspace keys)
    {
        _keys = keys;
        if (ScriptKeys.Read(keys, StateKey) is not { } state) return;
        int at = 0;
        (_first, _next, _bytes) = (Varint.Read(state, ref at), Varint.Read(state, ref at), Varint.Read(state, ref at));
    }

    public static bool Contains(Keyspace keys, ReadOnlySpan<byte> hash)
    {
        var key = SourceKey(hash, stackalloc byte[ScriptKeys.LengthMax]);
        return keys.Commands.TryReadCode(key, isImmutable: true, out byte[]? source) ? source is not null : keys.Find(key).Exists;
    }

    public static byte[]? Read(Keyspace keys, ReadOnlySpan<byte> hash) =>
        ScriptKeys.ReadShared(keys, SourceKey(hash, stackalloc byte[ScriptKeys.LengthMax]), isImmutable: true);

    public static void Add(Keyspace keys, ReadOnlySpan<byte> hash, ReadOnlySpan<byte> source)
    {
        if (keys.Find(SourceKey(hash, stackalloc byte[ScriptKeys.LengthMax])).Exists) return;
        var stored = new StoredScripts(keys);
        while (stored._next - stored._first >= CountMax || stored._bytes + source.Length > BytesMax) stored.RemoveOldest();
        keys.Staged.Put(SourceKey(hash, stackalloc byte[ScriptKeys.LengthMax]), source);
        keys.Staged.Put(OrderKey(stored._next), hash);
        keys.Staged.Put(StateKey, WriteState(keys.RentBuffer(), stored._first, stored._next + 1, stored._bytes + source.Length));
    }

    public static void Clear(Keyspace keys)
    {
        var stored = new StoredScripts(keys);
        if (stored._next == 0) return;
        while (stored._first < stored._next) stored.RemoveOldest();
        keys.Staged.Delete(StateKey);
    }

    private static byte[] OrderKey(long number) => ScriptKeys.Of($"sc/order/{number}");

    private static ReadOnlySpan<byte> WriteState(ByteBuffer to, long first, long next, long bytes)
    {
        to.Clear();
        to.AppendVarint(first);
        to.AppendVarint(next);
        to.AppendVarint(bytes);
        return to.Span;
    }

    private static ReadOnlySpan<byte> SourceKey(scoped ReadOnlySpan<byte> hash, Span<byte> to) => ScriptKeys.Of("sc/source/"u8, hash, to);

    private void RemoveOldest()
    {
        byte[] order = OrderKey(_first++);
        byte[] hash = ScriptKeys.Read(_keys, order) ?? throw new InvalidDataException("a stored script is missing from their order");
        var source = SourceKey(hash, stackalloc byte[ScriptKeys.LengthMax]);
        _bytes -= _keys.Find(source).Length;
        _keys.Staged.Delete(source);
        _keys.Staged.Delete(order);
    }
}
