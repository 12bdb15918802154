using Cluster.Commands.Scripting;
using ClusterConnections;

namespace Cluster.Node.Import.Target;

/// <summary>Reads the keys of a running cluster, each as it was at one moment. One thread.</summary>
internal sealed class ClusterReader(TargetCluster cluster) : IDisposable
{
    private const int ScanKeys = 4096, PipelinedKeys = 256, SmallBytes = 128 << 10;

    /// <summary>A key that changes between two parts is read again in larger ones, which hold up its shard for longer.</summary>
    private static readonly int[] PartBytes = [1 << 20, 8 << 20, 48 << 20, 48 << 20];

    private readonly TargetLink _link = new(cluster);
    private readonly DumpReader _values = new(keys: null);
    private readonly ByteBuffer _text = new();

    /// <summary>No list is empty. After a failover, names may come again.</summary>
    public IEnumerable<List<byte[]>> Scan(int database)
    {
        long cursor = 0;
        do
        {
            _link.Database = database;
            var page = _link.Call("SCAN", cursor, "COUNT", ScanKeys);
            cursor = page[0].Number;
            if (page[1].Items is [_, ..] names) yield return names.ConvertAll(name => name.Bytes);
        }
        while (cursor != 0);
    }

    public List<byte[]> Libraries() => FunctionDump.Read(keys: null, Call(0, "FUNCTION", "DUMP").Bytes);

    public RespReply Call(int database, params ReadOnlySpan<object> command)
    {
        _link.Database = database;
        return _link.Call(command);
    }

    public RespReply Try(int database, params ReadOnlySpan<object> command)
    {
        _link.Database = database;
        return _link.Try(command);
    }

    /// <summary>Passes on those that exist, in any order.</summary>
    public void Read(int database, IEnumerable<byte[]> names, KeySink to)
    {
        foreach (byte[][] some in names.Chunk(PipelinedKeys))
        {
            _text.Clear();
            foreach (byte[] name in some) _text.Append(RespChannel.Encode(["DUMP.PART", name, 0, SmallBytes]));
            _link.Database = database;
            _link.Send(_text.Span);
            List<byte[]> later = [];
            foreach (byte[] name in some)
            {
                var part = _link.TryReceive();
                if (part is { Kind: '*' } && part[0].Number == 0) TryPass(database, name, part, to, database, name, bytes: 0);
                else if (part is not { Kind: '_' }) later.Add(name);
            }

            foreach (byte[] name in later) TryCopy(database, name, to, database, name);
        }
    }

    /// <summary>Passes on one key under another name. Returns false if it does not exist.</summary>
    public bool TryCopy(int database, byte[] name, KeySink to, int newDatabase, byte[] newName)
    {
        foreach (int bytes in PartBytes)
        {
            var first = Call(database, "DUMP.PART", name, 0, bytes);
            if (first.Items is null) return false;
            if (TryPass(database, name, first, to, newDatabase, newName, bytes)) return true;
            to.Abandon();
        }

        throw new ImportException($"the large key {ImportException.Quote(name)} keeps changing while it is read: pause its writers");
    }

    public void Dispose() => _link.Dispose();

    /// <summary>Fetches the parts after the first. Returns false if the key has changed meanwhile.</summary>
    private bool TryPass(int database, byte[] name, RespReply part, KeySink to, int newDatabase, byte[] newName, int bytes)
    {
        var type = DumpTypes.OfPayload(part[3].Bytes);
        var key = new KeyHeader(newDatabase, newName, type, part[2].Number);
        var sink = type == DumpType.String ? null : to.Begin(key);
        for (long version = part[1].Number; part.Items is not null && part[1].Number == version;)
        {
            DumpFormatException.ThrowUnless(DumpFormat.HasValidFooter(keys: null, part[3].Bytes));
            var input = new DumpInput(keys: null, part[3].Bytes.AsSpan(1..^DumpFormat.FooterBytes));
            if (sink is null) to.AddString(key, input.String(_text));
            else _values.Read(type, ref input, ref sink);
            if (part[0].Number == 0)
            {
                if (sink is not null) to.End(key);
                return true;
            }

            to.EndPart();
            part = Call(database, "DUMP.PART", name, part[0].Number, bytes);
        }

        return false;
    }
}
