using Cluster.Commands.Protocol;
using Cluster.Shards.Sources;

namespace Cluster.Server.PageLogs;

/// <summary>Divides the copy of a database or bucket into the items of a feed's pieces.</summary>
/// <param name="send">Gets each piece but the last. The buffer is used again.</param>
internal sealed class CopyWriter(FlushCause cause, Action<ByteBuffer> send)
{
    private const int PieceBytes = 256 << 10;

    private ListedTable? _table;

    /// <summary>The items that have not been sent. The first piece begins with a flush.</summary>
    public ByteBuffer Rest { get; } = WithFlush(cause);

    public void Add(ListedTable table, ChangeCode code, ReadOnlySpan<byte> first = default, ReadOnlySpan<byte> second = default)
    {
        if (Rest.Length >= PieceBytes)
        {
            send(Rest);
            Rest.Clear();
            _table = null;
        }

        if (table != _table) table.WriteTo(Rest);
        _table = table;
        ChangeItem.Write(Rest, code, first, second);
    }

    private static ByteBuffer WithFlush(FlushCause cause)
    {
        var items = new ByteBuffer();
        ChangeItem.Write(items, ChangeCode.Flush, second: [(byte)cause]);
        return items;
    }
}
