using System.Text;
using Cluster.Commands.Collections;
using Cluster.Commands.Table;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;

namespace Cluster.Commands.Tests;

/// <summary>Keys that only ever are staged, for tests of what commands mean. Text is Latin-1, so that it maps to any bytes.</summary>
internal sealed class TestKeys : IStagedKeys, IShardCommands
{
    private readonly Dictionary<string, (byte[] Value, byte Tag, long ExpiresAt)> _keys = [];
    private readonly Dictionary<string, long> _versions = [];
    private uint _owners;

    public TestKeys(int seed = 1)
    {
        Random = new Random(seed);
        Keyspace = new Keyspace(this, this);
    }

    public Keyspace Keyspace { get; }

    public int Protocol { get; set; } = 2;

    public long TimeOfDay { get; set; } = 1_700_000_000_000_000;

    public long ClusterTime => TimeOfDay;

    public Random Random { get; }

    /// <summary>Keys and pages.</summary>
    public int Count => _keys.Count;

    public IEnumerable<(byte[] Key, byte[] Value)> Stored => _keys.Select(key => (Bytes(key.Key), key.Value.Value));

    /// <summary>Bytes of all keys and values that were written.</summary>
    public long WrittenBytes { get; private set; }

    /// <summary>Keys and pages that were read. A long one counts once for each 2 KiB.</summary>
    public long PagesRead { get; private set; }

    public long Deletes { get; private set; }

    /// <summary>Notifications, as `name key`.</summary>
    public List<string> Events { get; } = [];

    public static byte[] Bytes(string text) => Encoding.Latin1.GetBytes(text);

    public static string Text(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    /// <summary>Runs a command whose arguments are separated by spaces. Returns its RESP reply, with a space for each line end.</summary>
    public string Run(string command) => Run(command.Split(' '));

    public string Run(params string[] command)
    {
        var list = new ArgumentList();
        foreach (string argument in command) list.Add(Bytes(argument));
        var found = DataCommands.Find(list.Arguments[0]);
        Assert.True(found?.Accepts(command.Length), $"{command[0]} is unknown, or takes other arguments");
        var reply = new ReplyBuffer(Keyspace);
        CommandCall.Run(found!, list.Arguments, Keyspace, Protocol, reply);
        NoteStored();
        return Text(reply.Span).Replace("\r\n", " ", StringComparison.Ordinal).TrimEnd();
    }

    /// <summary>Does what a shard does when it has appended the writes of a command.</summary>
    public void NoteStored()
    {
        if (Keyspace.HasUnstored) Keyspace.NoteStored(Find(Keyspace.UnstoredKey).Version);
    }

    void IShardCommands.Publish(ref CommandCall call) => throw new NotSupportedException("messages need a shard");

    void IShardCommands.AskNode(ref CommandCall call) => throw new NotSupportedException("there is no node");

    bool IShardCommands.Allows(CommandInfo command, CommandArguments arguments) => true;

    void IShardCommands.Run(DataCommand command, CommandArguments arguments, int protocol, ReplyBuffer reply) =>
        CommandCall.Run(command, arguments, Keyspace, protocol, reply);

    public bool Owns(ReadOnlySpan<byte> key) => true;

    public StoredKey Find(ReadOnlySpan<byte> key) => _keys.TryGetValue(Text(key), out var found)
        ? new StoredKey(true, found.Tag, found.Value.Length, found.ExpiresAt, _versions[Text(key)])
        : default;

    public Func<string, bool>? IsOnDisk { get; set; }

    public bool TryRead(ReadOnlySpan<byte> key, ByteBuffer to)
    {
        if (!_keys.TryGetValue(Text(key), out var found)) return false;
        if (IsOnDisk?.Invoke(Text(key)) == true) throw new CommandInterruptedException();
        to.Append(Borrow(key, 0, found.Value.Length));
        return true;
    }

    public StoredKey ReadIf(ReadOnlySpan<byte> key, KeyType type, ByteBuffer to)
    {
        var stored = Find(key);
        if (stored.Type == type) TryRead(key, to);
        return stored;
    }

    public void ReadRange(ReadOnlySpan<byte> key, int offset, Span<byte> to) => Borrow(key, offset, to.Length).CopyTo(to);

    public ReadOnlySpan<byte> Borrow(scoped ReadOnlySpan<byte> key, int offset, int length)
    {
        PagesRead += 1 + (length - 1) / 2048;
        return _keys[Text(key)].Value.AsSpan(offset, length);
    }

    public long ToTimeOfDay(long clusterTime) => clusterTime;

    public long ExpiryOf(long time) => time < 0 ? ClusterTime - time : time;

    public void Admit(ReadOnlySpan<byte> key, int length) => Assert.InRange(length, 0, KeyOperationFormat.ValueBytesMax);

    public Span<byte> Rewrite(ReadOnlySpan<byte> key, int length, long expiresAt)
    {
        var (value, tag, _) = _keys.GetValueOrDefault(Text(key));
        Array.Resize(ref value, length);
        Put(key, value, tag, expiresAt);
        return _keys[Text(key)].Value;
    }

    public void DiscardPages(ReadOnlySpan<byte> key) => PageRange.OfHead(_keys[Text(key)].Value).Discard(this);

    public void Put(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, byte tag = 0, long expiresAt = 0)
    {
        _keys[Text(key)] = (value.ToArray(), tag, expiresAt);
        _versions[Text(key)] = WrittenBytes += key.Length + value.Length;
    }

    public void Delete(ReadOnlySpan<byte> key)
    {
        Assert.True(_keys.Remove(Text(key)), "only a stored key is deleted");
        Deletes++;
    }

    /// <summary>The same keys, with nothing counted yet.</summary>
    public TestKeys Copy()
    {
        var copy = new TestKeys { _owners = _owners };
        // Their growth would count as an allocation of the next command.
        copy._keys.EnsureCapacity(2 * _keys.Count);
        copy._versions.EnsureCapacity(2 * _keys.Count);
        foreach (var (key, stored) in _keys) (copy._keys[key], copy._versions[key]) = (stored, -1);
        return copy;
    }

    /// <summary>One step of the leader for each collection with trash. Returns false if there is none.</summary>
    public bool SweepTrash(int bytes)
    {
        var timers = _keys.Where(key => key.Value.ExpiresAt == 1).ToList();
        foreach (var (timer, _) in timers) Run("sweepfields", timer, $"{bytes}");
        return timers.Count > 0;
    }

    /// <summary>Deletes the pages under garbage markers, as a leader does in the background.</summary>
    public void SweepMarkers()
    {
        foreach (var (marker, value) in Stored.Where(stored => PageKey.IsMarker(stored.Key)).ToList())
        {
            var range = PageRange.Read(value);
            for (long i = 0; i < range.Count; i++) _keys.Remove(Text(range.KeyAt(i).Span));
            Delete(marker);
        }
    }

    public int Shards { get; set; } = 1;

    public int Shard => 0;

    public int Database { get; set; }

    public ReadOnlySpan<byte> NameIn(int database, scoped ReadOnlySpan<byte> key, ByteBuffer buffer) => buffer.Assign(key);

    public void SwapDatabases(int first, int second) => throw new NotSupportedException("databases need a shard");

    public long CountKeys() => _keys.Keys.Count(key => !PageKey.Is(Bytes(key)));

    public bool TryPickKey(ByteBuffer name)
    {
        if (_keys.Keys.FirstOrDefault(key => !PageKey.Is(Bytes(key))) is not { } first) return false;
        name.Append(Bytes(first));
        return true;
    }

    /// <summary>Returns all keys at once.</summary>
    public ulong ScanKeys(ulong cursor, int count, KeyType? type, ByteBuffer names, bool deletesExpired = false)
    {
        names.Clear();
        foreach (var (key, stored) in _keys)
        {
            if (PageKey.Is(Bytes(key)) || (type is not null && type != KeyTags.TypeOf(stored.Tag))) continue;
            names.AppendVarint(key.Length);
            names.Append(Bytes(key));
        }

        return 0;
    }

    ulong IStagedKeys.ScanSystemKeys(ulong cursor, int bytesMax, ByteBuffer names) => ScanKeys(cursor, int.MaxValue, type: null, names);

    public PageOwner NewOwner() => new(1, _owners++);

    /// <summary>Throws to interrupt a command.</summary>
    public Action? AtCheckpoint { get; set; }

    public void Checkpoint() => AtCheckpoint?.Invoke();

    private long UsedBytes { get; set; }

    public void UseMemory(long bytes) => ArgumentOutOfRangeException.ThrowIfNegative(UsedBytes += bytes);

    public void CheckClock()
    {
    }

    public long ExpiredFields { get; private set; }

    public void NoteExpiredFields(long count) => ExpiredFields += count;

    public void NotifyFlushed() => Events.Add("flushed");

    public void Notify(KeyEvent kind, ReadOnlySpan<byte> name, ReadOnlySpan<byte> key) => Events.Add($"{Text(name)} {Text(key)}");
}
