using System.Buffers;
using System.Text;
using Cluster.Commands.Protocol;
using Cluster.Server.Api.Feeds;
using Cluster.Server.Http;
using Cluster.Server.Sqlite.Rows;
using Cluster.Shards.Sources;
using Cluster.Sqlite.Capture;
using Cluster.TestSupport;
using Xunit;

namespace Cluster.Server.Tests.Sqlite.Rows;

public sealed class ChangeListFormatTests
{
    private static byte[] Golden => File.ReadAllBytes(Repository.Path("tests", "fixtures", "change-list-v1", "rows.bin"));

    [Fact]
    public void A_list_matches_its_golden_file()
    {
        using var db = SqliteConnection.Open(":memory:", TimeSpan.Zero, create: true);
        db.Execute("CREATE TABLE t (a REAL, hidden AS (1), b, id, PRIMARY KEY (id, b))");
        db.Execute("INSERT INTO t VALUES (1, 'é', -300), (NULL, x'00ff', 9223372036854775807)");
        var table = RowTable.Load(db.Handle, "t");
        byte[][] rows = [.. RowQueries.Run(db.Handle, table.SelectAll).Select(row => ImageOf(row, table))];

        using var list = new ChangeList();
        list.BeginTransaction();
        list.Add(table, ChangeCode.Change, second: rows[0]);
        list.Add(table, ChangeCode.Change, rows[0], rows[1]);
        var mark = list.Mark;
        list.Add(new("undone", []), ChangeCode.Drop);
        list.RollBack(mark);
        list.BeginTransaction();
        var dropped = new ListedTable("old", []);
        list.Add(dropped, ChangeCode.Drop);
        list.Add(dropped, ChangeCode.Schema, "DROP TABLE old"u8);
        list.Unlist("large", FlushCause.TooLarge);
        Assert.Equal(Golden, list.Finish());
    }

    [Fact]
    public async Task The_golden_file_gives_its_lines()
    {
        // A piece has the place of each transaction, and no unlisted tables.
        var (golden, piece) = (Golden, new ByteBuffer());
        for (int at = 1; at < golden.Length;)
        {
            var item = ChangeItem.Read(golden, ref at);
            if (item.Code == ChangeCode.Begin) ChangeItem.Write(piece, item.Code, [7, 1, 1]);
            else if (item.Code != ChangeCode.Unlisted) item.WriteTo(piece);
        }

        var lines = new ArrayBufferWriter<byte>();
        var json = new SourceJson(Caller.Node, SlotSource.Parse("sqlite/shop")!, isBson: false, lines, () => Task.CompletedTask);
        await json.WriteAsync(piece.Span.ToArray());
        const string head = "\"table\":\"t\",\"primaryKey\":[\"id\",\"b\"]", first = """{"a":1.0,"b":"é","id":-300}""";
        Assert.Equal(
            [
                $$"""{"op":"insert",{{head}},"new":{{first}},"time":7,"more":true}""",
                $$"""{"op":"update",{{head}},"old":{{first}},"new":{"a":null,"b":{"base64":"AP8="},"id":9223372036854775807},"time":7}""",
                """{"op":"flush","table":"old","reason":"drop","time":7,"more":true}""",
                """{"op":"schema","table":"old","sql":"DROP TABLE old","time":7}""",
            ],
            Encoding.UTF8.GetString(lines.WrittenSpan).TrimEnd().Split('\n'));
    }

    private static byte[] ImageOf(SQLitePCL.sqlite3_stmt row, RowTable table)
    {
        var image = new ByteBuffer();
        RowImages.AppendSelected(image, row, table);
        return image.Span.ToArray();
    }
}
