using System.Net.Sockets;
using Cluster.Commands.Scripting;
using Cluster.Storage.Keys.Operations;
using ClusterConnections;

namespace Cluster.Node.Import.Source;

/// <param name="Database">Its number in the cluster.</param>
/// <param name="ExpiresAt">In ms since 1970; 0 for never.</param>
/// <param name="Hash">That of its payload. Equal values can have different payloads.</param>
internal readonly record struct ScannedKey(int Database, byte[] Name, DumpType Type, long ExpiresAt, ulong Hash);

/// <summary>Reads a source as an ordinary client, by SCAN and DUMP. Each value is of its own moment. One thread.</summary>
internal sealed class SourceScan(SourceAddress source, ImportOptions options) : IDisposable
{
    private const int PageKeys = 200, DatabasesMax = 1 << 16, PayloadBytesMax = 1 << 30;

    /// <summary>A connection that breaks so often at one key is dropped by the source, and not by the network.</summary>
    private const int BreaksMax = 3;

    private readonly DumpWindows _windows = new(options.Log);
    private readonly Dictionary<(ulong, ulong), int> _breaks = [];
    private readonly DumpReader _values = new(keys: null);
    private readonly ByteBuffer _text = new();
    private readonly MemoryStream _payload = new();
    private long _clockOffset, _nextPageAt;

    /// <summary>False without PEXPIRETIME. An expiry time is then the sum of TIME and PTTL.</summary>
    public bool HasExactTimes { get; private set; } = true;

    /// <summary>By the source's clock if that may be read, in ms since 1970.</summary>
    public long Now => _clockOffset + DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    private ByteSource Payload => field ??= new ByteSource(_payload);

    /// <summary>Those of all masters. Null if they cannot be read.</summary>
    public List<byte[]>? Libraries(SourceNode[] masters, Inventory found)
    {
        List<byte[]> libraries = [];
        foreach (var master in masters.Where(master => !master.SendsRelativeTimes))
        {
            using var channel = source.Connect(master.Address);
            var dump = channel.Ask("FUNCTION", "DUMP");
            if (!dump.IsError) libraries.AddRange(FunctionDump.Read(keys: null, dump.Bytes));
            else if (SourceAddress.Refusal(master.Address, dump.Text) is IOException passing) throw passing;
            else if (master.Info.GetValueOrDefault("number_of_libraries") is not "0" and var count)
            {
                if (count is not null) found.Refuse("the source has libraries, and forbids FUNCTION DUMP", "functions"u8);
                else found.Doubt = "the source refuses FUNCTION DUMP: if it has functions, they stay behind";
                found.LacksLibraries = true;
                return null;
            }
        }

        return [.. libraries.DistinctBy(Convert.ToHexString)];
    }

    /// <summary>Each selected key that exists throughout, once.</summary>
    /// <param name="samples">Only the first few of each database.</param>
    public IEnumerable<ScannedKey> Keys(SourceNode master, Inventory found, bool samples = false)
    {
        using var channel = source.Connect(master.Address);
        // It may be the target under another name, and --flush would then empty the source.
        var state = channel.Ask("IMPORT.STATE", "", 0);
        if (state.Code is RedisCode.None or RedisCode.Moved or RedisCode.NoPerm)
            throw new NodeRefusedException($"{master.Address} is a node of Cluster, not Redis. Between clusters, use `cluster export`");
        if (state.Code is RedisCode.TryAgain or RedisCode.ClusterDown or RedisCode.Loading or RedisCode.Busy)
            throw new IOException(state.Text);
        var slots = master.SlotSet();
        HasExactTimes &= channel.Ask("PEXPIRETIME", "").Text is not ['E', 'R', 'R', ..] and var probe && !probe.Contains("pexpiretime");
        foreach (long database in SelectEach(channel, master))
        {
            HashSet<(ulong, ulong)> seen = [];
            for (string? cursor = null; cursor != "0" && !(samples && seen.Count > 0);)
            {
                AwaitTurn();
                var page = Checked(master, channel.Ask("SCAN", cursor ?? "0", "COUNT", Math.Min(PageKeys, options.ScanRate ?? PageKeys)));
                cursor = page[0].Text;
                if (options.ScanRate is { } rate) _nextPageAt = Environment.TickCount64 + 1000L * Math.Max(1, page[1].Items!.Count) / rate;
                var names = page[1].Items!.ConvertAll(name => name.Bytes).FindAll(name =>
                    options.Map.Selection.Matches(name) && slots?[HashSlot.Of(name)] != false && seen.Add(ValueDigest.OfName(0, name)));
                foreach (var window in _windows.Of(names, channel))
                {
                    channel.Write(window.SelectMany(RequestsFor));
                    for (int i = 0; i < window.Count; i++)
                        if (ReadOrGiveUp(channel.Input, master, database, window[i], HasClock(i), found) is { } key) yield return key;
                }
            }
        }
    }

    /// <summary>For the key that <see cref="Keys"/> has given last. Returns false if it cannot come.</summary>
    public bool TryPass(ScannedKey scanned, KeySink sink, Inventory found)
    {
        _payload.Position = 1;
        var key = new KeyHeader(scanned.Database, scanned.Name, scanned.Type, scanned.ExpiresAt);
        var input = new DumpInput(Payload);
        var value = scanned.Type == DumpType.String ? null : sink.Begin(key);
        var text = value is null ? input.String(_text) : default;
        if (value is not null) _values.Read(scanned.Type, ref input, ref value);
        DumpFormatException.ThrowUnless(Payload.Peek(DumpFormat.FooterBytes + 1).Length == DumpFormat.FooterBytes);
        Payload.Take(DumpFormat.FooterBytes);
        if (input.HasSkipped)
        {
            sink.Abandon();
            found.Refuse(Snapshot.TooLarge, scanned.Name);
            return false;
        }

        if (value is null) sink.AddString(key, text);
        else sink.End(key);
        found.Keys[key.Database]++;
        return true;
    }

    public void Dispose() => _payload.Dispose();

    private static RespReply Checked(SourceNode master, RespReply reply) =>
        reply.IsError ? throw SourceAddress.Refusal(master.Address, reply.Text) : reply;

    private static bool IsClosedByPeer(IOException failure) =>
        failure is EndOfStreamException or { InnerException: SocketException { SocketErrorCode: SocketError.ConnectionReset } };

    /// <summary>Without INFO it tries one number after the other.</summary>
    private IEnumerable<long> SelectEach(RespChannel channel, SourceNode master)
    {
        bool isListed = master.Info.ContainsKey("# Keyspace");
        var known = isListed ? master.Databases.Union([0]).Order() : Enumerable.Range(0, DatabasesMax).Select(number => (long)number);
        foreach (long database in known.Where(options.Map.Selection.Has))
        {
            if (database != 0 && channel.Ask("SELECT", database) is { IsError: true } error)
            {
                if (!isListed && error.Text is ['E', 'R', 'R', ..]) yield break;
                throw SourceAddress.Refusal(master.Address, $"{error.Text}. --only-db 0 needs no SELECT");
            }

            yield return database;
        }
    }

    /// <summary>Keeps to --scan-rate.</summary>
    private void AwaitTurn()
    {
        long wait = _nextPageAt - Environment.TickCount64;
        if (wait > 0) options.Stop.WaitHandle.WaitOne(TimeSpan.FromMilliseconds(wait));
        options.Stop.ThrowIfCancellationRequested();
    }

    private bool HasClock(int index) => index == 0 || !HasExactTimes;

    private IEnumerable<byte[]> RequestsFor(byte[] name, int index)
    {
        if (HasClock(index)) yield return RespChannel.Encode(["TIME"]);
        yield return RespChannel.Encode([HasExactTimes ? "PEXPIRETIME" : "PTTL", name]);
        yield return RespChannel.Encode(["DUMP", name]);
    }

    private ScannedKey? ReadOrGiveUp(ByteSource input, SourceNode master, long database, byte[] name, bool hasClock, Inventory found)
    {
        try
        {
            var key = ReadKey(input, master, database, name, hasClock, found);
            if (_breaks.Count > 0) _breaks.Remove(ValueDigest.OfName((int)database, name));
            return key;
        }
        catch (IOException e) when (IsClosedByPeer(e))
        {
            var id = ValueDigest.OfName((int)database, name);
            _breaks[id] = _breaks.GetValueOrDefault(id) + 1;
            string cause = $"{master.Address} closes the connection instead of sending {ImportException.Quote(name)}";
            if (_breaks[id] < BreaksMax) throw new IOException(cause, e);
            throw new ImportException($"{cause}. Raise its maxmemory-clients, or its client-output-buffer-limit for normal clients");
        }
    }

    /// <summary>Null if it is gone, or cannot come.</summary>
    private ScannedKey? ReadKey(ByteSource input, SourceNode master, long database, byte[] name, bool hasClock, Inventory found)
    {
        if (hasClock && input.Reply().Items is [var seconds, var micros])
            _clockOffset += 1000 * seconds.Number + micros.Number / 1000 - Now;
        long time = Checked(master, input.Reply()).Number, expiresAt = time < 0 ? 0 : HasExactTimes ? time : Now + time;
        if (input.Peek(1) is [(byte)'-']) Checked(master, input.Reply());
        if (input.Line() is not [(byte)'$', .. var digits] || !StrictInteger.TryParse(digits, out long size))
            throw new ImportException($"{master.Address} does not answer DUMP as Redis does");
        if (size < 0) return null;
        _payload.SetLength(0);
        for (long left = size; left > 0 && size <= PayloadBytesMax; left -= ByteSource.BufferBytes)
            _payload.Write(input.Take((int)Math.Min(left, ByteSource.BufferBytes)));
        input.Read(size - _payload.Length + 2, to: null);

        var payload = _payload.GetBuffer().AsSpan(0, (int)_payload.Length);
        if (options.Map.Of(database) is not { } target) found.Refuse(options.Map.Homeless(database), name);
        else if (name.Length > KeyOperationFormat.KeyBytesMax) found.Refuse(Snapshot.NameTooLong, name);
        else if (size > PayloadBytesMax) found.Refuse("without PSYNC, a key may have at most 1 GiB", name);
        else if (!DumpFormat.HasValidFooter(keys: null, payload)) found.Refuse("its DUMP has a wrong checksum", name);
        else if (DumpTypes.OfPayload(payload) is var type && DumpTypes.KeyTypeOf(type) is null)
            found.Refuse(DumpFormat.Unsupported(type, DumpFormat.VersionOf(payload)), name);
        else if (options.Refusal(type) is { } cause) found.Refuse(cause, name);
        else return new ScannedKey(target, name, type, expiresAt, ValueDigest.Hash(0, payload));
        return null;
    }
}
