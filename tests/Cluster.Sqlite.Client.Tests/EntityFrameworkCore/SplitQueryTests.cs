using System.Data;
using System.Data.Common;
using System.Diagnostics.CodeAnalysis;
using System.Text.RegularExpressions;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Diagnostics;
using Microsoft.EntityFrameworkCore.Query;
using Microsoft.EntityFrameworkCore.Query.Internal;
using static Cluster.Sqlite.Client.Tests.Shop;

namespace Cluster.Sqlite.Client.Tests.EntityFrameworkCore;

[Collection(nameof(TestNode))]
public sealed class SplitQueryTests(TestNode node) : IDisposable
{
    private const string Remote = ";Local Reads=false";

    private readonly string _database = node.NewDatabase();
    private readonly Relay _relay = new(node.Address);
    private Action? _afterQuery;
    private bool _wasLocal;

    [Theory]
    [InlineData("", false)]
    [InlineData("", true)]
    [InlineData(Remote, false)]
    [InlineData(Remote, true)]
    public async Task Its_statements_see_one_state_while_another_commits_between_them(string setting, bool isAsync)
    {
        using var db = Open(setting);
        if (setting == "") await TestNode.UntilAsync(() => db.Orders.Any() && _wasLocal);
        _afterQuery = AddOrder;
        Assert.Equal("2:1,1 1:1,1", Describe(isAsync ? await db.Newest(2).ToListAsync() : [.. db.Newest(2)]));
        Assert.Equal((false, ConnectionState.Closed), (_wasLocal, db.Database.GetDbConnection().State));
        Assert.Equal(5, db.Orders.Count());
    }

    [Fact]
    public void Projections_and_groups_see_one_state_also_on_a_connection_with_temporary_tables()
    {
        using var db = Open(Remote);
        db.Database.ExecuteSqlRaw("CREATE TEMP TABLE s(v)");
        _afterQuery = AddOrder;
        var newest = db.Orders.OrderByDescending(order => order.Id).Take(2).AsSplitQuery();
        Assert.Equal([2, 2], newest.Select(order => order.Lines.ToList()).ToList().Select(lines => lines.Count));
        Assert.Equal([2, 2], newest.Include(order => order.Lines).GroupBy(order => order.Version).ToList()[0].Select(o => o.Lines.Count));
    }

    [Fact]
    public void A_loop_over_it_reads_its_state_and_overwrites_no_later_commit()
    {
        using var db = Open(Remote);
        db.Database.ExecuteSqlRaw("DELETE FROM Lines WHERE OrderId = 2");
        var seen = new List<Order>();
        foreach (var order in db.Newest(2).AsNoTracking())
        {
            AddOrder();
            seen.Add(order);
            Assert.Equal(2, db.Orders.Count());
            var refusal = Assert.Throws<ClusterSqliteException>(() => db.Database.ExecuteSqlRaw("DELETE FROM Note"));
            Assert.Equal(517, refusal.SqliteExtendedErrorCode);
        }

        Assert.Equal("2: 1:1,1", Describe(seen));
    }

    [Fact]
    public async Task It_starts_again_if_its_snapshot_is_lost()
    {
        using var db = Open(Remote + _relay.Setting);
        _afterQuery = () =>
        {
            _afterQuery = null;
            AddOrder();
            _relay.DropReply("Lines");
        };
        Assert.Equal("3:1,1 2:1,1", Describe(await db.Newest(2).ToListAsync()));
        Assert.Equal((true, ConnectionState.Closed), (_relay.HasCut, db.Database.GetDbConnection().State));
    }

    [Fact]
    public void It_sends_only_the_statements_whose_parents_have_rows_and_sees_its_own_transaction()
    {
        using var db = Open(Remote + _relay.Setting);
        using var transaction = db.Database.BeginTransaction();
        db.Lines.ExecuteDelete();
        int before = _relay.Pipelines;
        Assert.Equal(("", "2: 1:"), (Describe(db.Newest(0)), Describe(db.Newest(2))));
        Assert.Equal(3, _relay.Pipelines - before);
    }

    [Theory]
    [InlineData("PRAGMA case_sensitive_like = 1", 0)]
    [InlineData("INSERT INTO audit VALUES(1)", 3)]
    public void An_interceptor_may_run_commands_of_its_own_between_its_statements(string sql, int audited)
    {
        using var plain = Open(Remote);
        plain.Database.ExecuteSqlRaw("CREATE TABLE audit(v)");
        using var db = new Shop(new DbContextOptionsBuilder()
            .UseClusterSqlite(_database + Remote + ";Default Timeout=3").AddInterceptors(new Prelude(sql)));
        Assert.Equal("2:1,1 1:1,1", Describe([.. db.Newest(2)]));
        Assert.Equal(audited, plain.Database.SqlQueryRaw<int>("SELECT v AS Value FROM audit").Count());
    }

    [Fact]
    public void It_does_not_start_again_once_an_interceptor_has_written()
    {
        using var plain = Open(Remote);
        plain.Database.ExecuteSqlRaw("CREATE TABLE audit(v)");
        using var db = new Shop(new DbContextOptionsBuilder()
            .UseClusterSqlite(_database + Remote + _relay.Setting)
            .AddInterceptors(new Prelude("INSERT INTO audit VALUES(1)")));
        _relay.Rewrite = reply =>
        {
            // The first statement's reply says that the writer has lost the snapshot.
            var held = Regex.Match(reply, "\"snapshot\":(\"[^\"]*\")").Groups[1];
            return held.Success && reply.Contains("Version") ? reply.Replace(held.Value, "null".PadRight(held.Length)) : reply;
        };
        Assert.Equal(517, Assert.Throws<ClusterSqliteException>(() => db.Newest(2).ToList()).SqliteExtendedErrorCode);
        Assert.Equal(1, plain.Database.SqlQueryRaw<int>("SELECT v AS Value FROM audit").Count());
    }

    [Fact]
    public void It_fails_and_repeats_no_write_of_an_interceptor_if_another_commits_between_two()
    {
        using var plain = Open(Remote);
        plain.Database.ExecuteSqlRaw("CREATE TABLE seen(v)");
        using var db = new Shop(Watched().UseClusterSqlite(_database + Remote).AddInterceptors(new Prelude("INSERT INTO seen VALUES(1)")));
        _afterQuery = AddOneOrder;
        Assert.Equal(517, Assert.Throws<ClusterSqliteException>(() => db.Newest(2).ToList()).SqliteExtendedErrorCode);
        Assert.Equal(1, plain.Database.SqlQueryRaw<int>("SELECT v AS Value FROM seen").Count());
    }

    [Fact]
    [SuppressMessage("Usage", "EF1001", Justification = "EF Core's own compiler gives the code of a precompiled query.")]
    public void The_code_of_a_precompiled_query_sees_one_state_or_fails_once()
    {
        using var plain = Open(Remote);
        using var db = new Shop(Watched().UseClusterSqlite(_database + Remote)
            .ReplaceService<IShapedQueryCompilingExpressionVisitorFactory, RelationalShapedQueryCompilingExpressionVisitorFactory>());
        _afterQuery = AddOneOrder;
        Assert.Equal(517, Assert.Throws<ClusterSqliteException>(() => db.Newest(2).ToList()).SqliteExtendedErrorCode);
        _afterQuery = AddOrder;
        Assert.Equal("3:1,1 2:1,1", Describe([.. db.Newest(2).AsNoTracking()]));
    }

    public void Dispose() => _relay.Dispose();

    private static string Describe(IEnumerable<Order> orders) =>
        string.Join(' ', orders.Select(order => $"{order.Id}:{string.Join(',', order.Lines.Select(line => line.Notes.Count))}"));

    private DbContextOptionsBuilder Watched() => new DbContextOptionsBuilder().LogTo(
        (id, _) => id == RelationalEventId.CommandExecuted, logged =>
        {
            _wasLocal = ((ClusterSqliteCommand)((CommandEventData)logged).Command).WasLocal;
            _afterQuery?.Invoke();
        });

    private Shop Open(string setting)
    {
        var db = new Shop(Watched().UseClusterSqlite(_database + setting));
        db.Database.EnsureCreated();
        AddOrder();
        AddOrder();
        return db;
    }

    private void AddOneOrder()
    {
        _afterQuery = null;
        AddOrder();
    }

    private void AddOrder()
    {
        using var other = At(_database + ";Pooling=false");
        other.Add(new Order { Lines = [new() { Notes = [new()] }, new() { Notes = [new()] }] });
        other.SaveChanges();
    }

    private sealed class Prelude(string sql) : DbCommandInterceptor
    {
        public override InterceptionResult<DbDataReader> ReaderExecuting(
            DbCommand command, CommandEventData eventData, InterceptionResult<DbDataReader> result)
        {
            using var own = new ClusterSqliteCommand(sql, (ClusterSqliteConnection?)command.Connection);
            own.ExecuteNonQuery();
            return result;
        }
    }
}
