using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.PageLogs;
using Cluster.Shards.Slots.Changes;
using Cluster.Shards.Sources;
using Cluster.Sqlite.Capture;
using Cluster.Sqlite.Client;

namespace Cluster.Server.Sqlite.Rows;

/// <summary>A slot's tables in one state of the replica file. Blocks; one caller at a time.</summary>
internal sealed class RowCopy : ISourceState
{
    private readonly SqliteConnection _reader;
    private readonly List<SchemaEntry> _schema;

    /// <param name="reader">Has a read transaction. This object disposes it.</param>
    /// <exception cref="ChangeFeedException">No feed can have one of the tables.</exception>
    public RowCopy(SqliteConnection reader, long position, SlotSource source, string folder)
    {
        _reader = reader;
        Position = position;
        Folder = folder;
        try
        {
            if (!RowHook.IsSupported) throw Refused("this node's SQLite library is too old for a feed, or has no pre-update hook");
            EntityFunctions.Register(reader.Handle);
            _schema = RowQueries.Schema(reader.Handle).FindAll(entry => source.Follows(entry.Table));
            string[] obstacles =
            [
                .. from table in _schema.Where(static entry => entry.IsTable)
                   let obstacle = RowTable.Obstacle(reader.Handle, table)
                   where obstacle is not null
                   select $"{table.Table} {obstacle}",
            ];
            if (obstacles is not [])
                throw Refused($"a feed cannot have all these tables of {source.Name}: {string.Join(", ", obstacles)}. "
                    + "Change or drop them, or use a slot that names other tables");
        }
        catch
        {
            reader.Dispose();
            throw;
        }
    }

    public long Position { get; }

    public string Folder { get; }

    public IEnumerable<string> Tables => _schema.Where(static entry => entry.IsTable).Select(static entry => entry.Table);

    /// <summary>Indexes, views and triggers come after all rows, so a consumer that runs the statements fires no trigger by them.</summary>
    public void WriteTo(CopyWriter to)
    {
        var image = new ByteBuffer();
        foreach (var entry in _schema.OrderBy(static entry => !entry.IsTable))
        {
            to.Add(new(entry.Table, []), ChangeCode.Schema, Encoding.UTF8.GetBytes(entry.Sql));
            if (!entry.IsTable) continue;
            var table = RowTable.Load(_reader.Handle, entry.Table);
            foreach (var row in RowQueries.Run(_reader.Handle, table.SelectAll))
            {
                image.Clear();
                RowImages.AppendSelected(image, row, table);
                to.Add(table, ChangeCode.Change, second: image.Span);
            }
        }
    }

    public void Dispose() => _reader.Dispose();

    private static ChangeFeedException Refused(string message) => new(message, FeedFailure.Invalid);
}
