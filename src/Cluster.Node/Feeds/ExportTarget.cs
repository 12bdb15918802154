using System.IO.Hashing;
using System.Net;
using System.Text;
using Cluster.Node.Import;
using ClusterConnections;

namespace Cluster.Node.Feeds;

/// <summary>
/// The Redis or Valkey of a live export, and the hash in it that holds the export's state (docs/design/feed.md#the-live-export).
/// Invariants:
/// X1 Every change of the target is a transaction that also stores the state. So a kill leaves a cursor that fits the data.
/// X2 Only the run that has claimed the hash last changes the target. A transaction of an earlier one fails its WATCH.
/// X3 A transaction in which a change has failed also stores that, if the target runs scripts. So no kill hides the failure.
/// </summary>
internal sealed class ExportTarget : IDisposable
{
    public const string StateKey = "cluster:export";

    private const int SlotHostCharsMax = 32;

    /// <summary>The errors that the server has sent to all its clients.</summary>
    private const string Errors = "string.match(redis.call('INFO', 'stats'), 'total_error_replies:(%d+)')";

    /// <summary>X3: begins a transaction, within which no other client adds to the count.</summary>
    private const string NoteErrors = $"redis.call('HSET', KEYS[1], 'errors', {Errors})";

    /// <summary>X3: ends it.</summary>
    private const string MarkIfFailed = $$"""
        local errors, before = {{Errors}}, redis.call('HGET', KEYS[1], 'errors')
        redis.call('HDEL', KEYS[1], 'errors')
        if errors ~= before then redis.call('HSET', KEYS[1], 'failure', ARGV[1]) end
        """;

    /// <summary>X3: takes the count through a flush or swap of its database.</summary>
    private const string KeepErrors = """
        local before = redis.call('HGET', KEYS[1], 'errors')
        redis.call('DEL', KEYS[1])
        local reply = redis.pcall(unpack(ARGV))
        if before then redis.call('HSET', KEYS[1], 'errors', before) end
        return reply
        """;

    /// <summary>X3: runs a command in a database, and does not count its error.</summary>
    private const string IgnoreError = $$"""
        local before = {{Errors}}
        redis.call('SELECT', ARGV[1])
        redis.pcall(unpack(ARGV, 2))
        redis.call('SELECT', 0)
        if redis.call('EXISTS', KEYS[1]) == 1 then redis.call('HINCRBY', KEYS[1], 'errors', {{Errors}} - before) end
        """;

    private const string Unreported = "a command failed in the last transaction of a run that was killed";

    private readonly SourceAddress _address;
    private readonly RespChannel _channel;
    private readonly string _name, _run;

    /// <summary>Counts the connections that have claimed the hash.</summary>
    private readonly long _claim;

    private readonly ByteBuffer _queued = new();
    private int _commands, _database;

    /// <summary>The highest database that it is known to have.</summary>
    private int _lastDatabase;

    private bool _isOwner = true;
    private bool _hasQueuedJson;

    /// <summary>The server tells a script how many errors it has sent.</summary>
    private readonly bool _countsErrors;

    /// <exception cref="ImportException">It cannot hold the data, or has other data.</exception>
    public ExportTarget(SourceAddress address, bool mustExist)
        : this(address, mustExist, lost: null)
    {
    }

    /// <param name="lost">The earlier connection of the same run.</param>
    private ExportTarget(SourceAddress address, bool mustExist, ExportTarget? lost)
    {
        _run = lost?._run ?? Guid.NewGuid().ToString("N");
        (_address, _name, _channel) = (address, address.Seed, address.Connect(address.Seed));
        try
        {
            CheckServer();
            if (Call("EXISTS", StateKey).Number == 0) Begin(mustExist);
            long claims = Call("HINCRBY", StateKey, "claims", 0).Number;
            // A later claim can be this run's own, from an attempt that has lost its connection too.
            if (claims > lost?._claim && Call("HGET", StateKey, "run").Text != _run) throw Superseded();
            _claim = claims + 1;
            Call("HSET", StateKey, "run", _run, "claims", _claim);
            Call("WATCH", StateKey);
            State = Call("HGETALL", StateKey).Items!.Chunk(2).ToDictionary(static pair => pair[0].Text, static pair => pair[1].Text);
            _isOwner = State["run"] == _run;
            if (State.TryGetValue("failure", out string? failure)) throw Diverged(failure);
            _countsErrors = _channel.Ask("EVAL", $"return {Errors}", 0) is { IsError: false, Text: [_, ..] };
        }
        catch
        {
            _channel.Dispose();
            throw;
        }
    }

    /// <summary>The next <see cref="Commit"/> stores it.</summary>
    public Dictionary<string, string> State { get; }

    /// <summary>It has XNACK, XCFGSET and XIDMPRECORD.</summary>
    public bool HasStreamOptions { get; private set; }

    public string Slot => State["slot"];

    public string StartOver => $"To start over, run `cluster slot drop {Slot}`, and FLUSHALL and FUNCTION FLUSH on {_name}";

    public static bool IsState(int database, ReadOnlySpan<byte> key) => database == 0 && Ascii.Equals(key, StateKey);

    /// <summary>Null while the server does not answer, or loads its data.</summary>
    /// <exception cref="ImportException">Another run has taken over meanwhile.</exception>
    public ExportTarget? TryReconnect()
    {
        try
        {
            return new ExportTarget(_address, mustExist: false, lost: this);
        }
        catch (IOException)
        {
            return null;
        }
    }

    /// <summary>Within a transaction, a failed SELECT would send the next commands to another database.</summary>
    public bool Has(int database)
    {
        if (database <= _lastDatabase) return true;
        if (_channel.Ask("SELECT", database) is { IsError: true } refusal)
            return FixedWording.IsMissingDatabase(refusal.Text) ? false : throw Failed("SELECT", refusal.Text);
        Call("SELECT", 0);
        _lastDatabase = database;
        return true;
    }

    /// <summary>Adds a command to the next transaction.</summary>
    public void Queue(int database, params ReadOnlySpan<object> words) => Queue(database, words, []);

    /// <inheritdoc cref="Queue(int, ReadOnlySpan{object})"/>
    public void Queue(int database, ReadOnlySpan<object> first, IReadOnlyList<ReadOnlyMemory<byte>> rest)
    {
        if (database != _database)
        {
            if (!Has(database)) throw new ImportException($"{_name} lacks database {database}: restart it with more `databases`");
            Queue(_database = database, "SELECT", database);
        }

        _hasQueuedJson |= first[0] is "json.set";
        var request = new RespOutput(_queued, protocol: 2);
        request.ArrayHeader(first.Length + rest.Count);
        foreach (object word in first) request.Bulk(word is ReadOnlyMemory<byte> bytes ? bytes.Span : RespChannel.BytesOf(word));
        for (int i = 0; i < rest.Count; i++) request.Bulk(rest[i].Span);
        request.Flush();
        _commands++;
    }

    public void QueueSwap(int database, object other) => QueueOnState("SWAPDB", database, other);

    public void QueueFlush(int database)
    {
        if (database == 0) QueueOnState("FLUSHDB");
        else Queue(database, "FLUSHDB");
    }

    /// <summary>For a command whose failure leaves the target as good as equal. Without scripts it is a failure all the same.</summary>
    public void QueueOptional(int database, ReadOnlySpan<object> first, IReadOnlyList<ReadOnlyMemory<byte>> rest)
    {
        if (_countsErrors) Queue(0, ["EVAL", IgnoreError, 1, StateKey, database, .. first], rest);
        else Queue(database, first, rest);
    }

    /// <summary>The state leaves the database while the commands run, because they may flush or swap that.</summary>
    /// <param name="isLast">The state does not return.</param>
    public void Commit(bool isLast = false)
    {
        if (!_isOwner) throw Superseded();
        bool checks = _countsErrors && _commands > 0 && !isLast;
        if (!isLast) Queue(0, ["HSET", StateKey, .. State.SelectMany(static field => new[] { field.Key, field.Value })]);
        if (checks) Queue(0, "EVAL", MarkIfFailed, 1, StateKey, Unreported);
        int queued = _commands + (checks ? 3 : 2);
        byte[] noting = checks ? Encode("EVAL", NoteErrors, 1, StateKey) : [];
        _queued.Append([.. Encode("EXEC"), .. Encode("SELECT", 0), .. Encode("WATCH", StateKey), .. Encode("HGET", StateKey, "run")]);
        _channel.Write([.. Encode("MULTI"), .. Encode("SELECT", 0), .. Encode("DEL", StateKey), .. noting], _queued.Span);
        _queued.Reset(keptBytesMax: 1 << 20);
        (_commands, _database) = (0, 0);
        var replies = Enumerable.Range(0, queued + 5).Select(_ => _channel.Input.Reply()).ToList();
        if (replies.Find(static reply => reply.IsError) is { } refusal) throw WhileLoading(refusal.Text) ?? Refused(refusal.Text);
        _isOwner = replies[^1].Text == _run;
        var results = replies[^4].Items ?? throw Superseded();
        if (results.Find(static reply => reply.IsError) is { } failure)
        {
            Call("HSET", StateKey, "failure", failure.Text);
            throw Diverged(failure.Text);
        }
    }

    /// <summary>Sends commands that only read, and returns their replies.</summary>
    public List<RespReply> Read(int database, IEnumerable<object[]> commands)
    {
        List<byte[]> encoded = [Encode("SELECT", database), .. commands.Select(static words => Encode(words))];
        _channel.Write(encoded);
        var replies = encoded.ConvertAll(_ => _channel.Input.Reply());
        return replies.Find(static reply => reply.IsError) is { } refusal
            ? throw new ImportException($"{_name} answers: {refusal.Text}")
            : replies[1..];
    }

    /// <summary>The keys in pages, without the state. A key may come twice.</summary>
    public IEnumerable<List<byte[]>> Scan(int database, params object[] options)
    {
        string cursor = "0";
        do
        {
            var page = Read(database, [["SCAN", cursor, "COUNT", 1000, .. options]])[0];
            cursor = page[0].Text;
            yield return [.. page[1].Items!.Select(static key => key.Bytes).Where(key => !IsState(database, key))];
        }
        while (cursor != "0");
    }

    /// <summary>Redis 8 has further fields whose names begin like these.</summary>
    public IEnumerable<int> DatabasesWithKeys() => Info().Keys
        .Where(static name => name is ['d', 'b', _, ..] && name.Skip(2).All(char.IsAsciiDigit))
        .Select(static name => int.Parse(name.AsSpan(2)));

    public void Dispose() => _channel.Dispose();

    private static byte[] Encode(params ReadOnlySpan<object> words) => RespChannel.Encode(words);

    /// <summary>For a command that would delete the count of errors, or move it into another database.</summary>
    private void QueueOnState(params ReadOnlySpan<object> words)
    {
        if (_countsErrors) Queue(0, ["EVAL", KeepErrors, 1, StateKey, .. words]);
        else Queue(0, words);
    }

    private RespReply Call(params ReadOnlySpan<object> words) =>
        _channel.Ask(words) is var reply && reply.IsError ? throw Failed(words[0], reply.Text) : reply;

    private Exception Failed(object command, string error) =>
        WhileLoading(error) ?? new ImportException($"{_name} answers {command} with: {error}");

    private static Exception? WhileLoading(string error) => RedisError.CodeOf(error) == RedisCode.Loading ? new IOException(error) : null;

    private Dictionary<string, string> Info() => Call("INFO").Text.Split('\n', StringSplitOptions.TrimEntries)
        .Select(static line => line.Split(':', 2)).Where(static parts => parts.Length == 2)
        .DistinctBy(static parts => parts[0]).ToDictionary(static parts => parts[0], static parts => parts[1]);

    private void CheckServer()
    {
        var info = Info();
        var version = Version.TryParse(info.GetValueOrDefault("redis_version"), out var parsed) ? parsed : null;
        HasStreamOptions = version >= new Version(8, 8);
        string? problem = info.ContainsKey("cluster_version") ? "is a node of Cluster: fill it from a backup"
            : info.GetValueOrDefault("cluster_enabled") == "1" ? "is part of a Redis Cluster, but the export needs a single server"
            : version?.Major < 7 ? $"has version {version}, but the export needs Redis 7.0 or Valkey"
            : info.GetValueOrDefault("maxmemory", "0") != "0" && info.GetValueOrDefault("maxmemory_policy") != "noeviction"
                ? "may evict keys: set its maxmemory-policy to noeviction until the export is finished"
            : null;
        if (problem is not null) throw new ImportException($"{_name} {problem}") { IsFinal = true };
    }

    /// <summary>The slot's name is stored before the slot exists, so no kill leaves a slot that nobody knows.</summary>
    private void Begin(bool mustExist)
    {
        if (mustExist) throw new ImportException($"{_name} has no export to finish: it is finished, or has not begun") { IsFinal = true };
        if (DatabasesWithKeys().Any() || Call("FUNCTION", "LIST").Items is not [])
            throw new ImportException($"{_name} has other data: the export needs a server without keys and functions") { IsFinal = true };
        Call("HSETNX", StateKey, "slot", SlotName());
    }

    /// <summary>It follows from the address, so a target that has lost its data gets the same slot again, and leaves none behind.</summary>
    private string SlotName()
    {
        var (name, port) = HostAndPort.Parse(_name);
        bool isLocal = name == "localhost" || (IPAddress.TryParse(name, out var ip) && IPAddress.IsLoopback(ip));
        string host = (isLocal ? Environment.MachineName : name).ToLowerInvariant();
        string start = string.Concat(host.Take(SlotHostCharsMax).Select(static c => char.IsAsciiLetterOrDigit(c) ? c : '-'));
        return $"export-{start}-{port}-{Crc32.HashToUInt32(Encoding.UTF8.GetBytes(host)):x8}";
    }

    private ImportException Refused(string error) =>
        error.Contains("unknown command") && error.Contains("hpexpireat", StringComparison.OrdinalIgnoreCase)
            ? new($"the cluster has hash fields that expire, for which {_name} needs Redis 7.4 or Valkey 9. {StartOver}") { IsFinal = true }
            : _hasQueuedJson && _channel.Ask("COMMAND", "INFO", "JSON.SET").Items is [{ Items: null }]
                ? new($"the cluster has JSON documents, for which {_name} needs a JSON module. {StartOver}") { IsFinal = true }
                : new($"{_name} answers: {error}");

    private ImportException Superseded() =>
        new($"this run ends: --finish or another export has taken over {_name}, or a client has changed {StateKey}") { IsFinal = true };

    private ImportException Diverged(string failure) =>
        new($"{_name} differs from the cluster, because a change has failed there: {failure.TrimEnd('.')}. {StartOver}") { IsFinal = true };
}
