namespace Cluster.Sqlite.Client.Tests;

[Collection(nameof(TestNode))]
public sealed class BrokenConnectionTests : IDisposable
{
    private const string Insert = "INSERT INTO t DEFAULT VALUES";

    private readonly Relay _relay;
    private readonly string _direct;
    private readonly ClusterSqliteConnection _db;

    public BrokenConnectionTests(TestNode node)
    {
        (_relay, _direct) = (new(node.Address), node.NewDatabase() + ";Local Reads=false");
        _db = TestNode.Open(_direct + _relay.Setting);
        _db.Execute("CREATE TABLE t(id INTEGER PRIMARY KEY)");
    }

    private int Rows => _db.ExecuteScalar<int>("SELECT count(*) FROM t");

    [Fact]
    public async Task A_commit_without_its_reply_is_unknown_and_is_not_repeated()
    {
        string[] writes =
            [Insert, $"BEGIN; {Insert}; END", $"SAVEPOINT s; {Insert}; RELEASE s", $"WITH c AS (SELECT 1) {Insert}", $"SELECT 1; {Insert}"];
        foreach (var (before, sql) in writes.Index())
        {
            _relay.DropReply(Insert);
            var error = await Assert.ThrowsAsync<ClusterSqliteException>(() => _db.ExecuteAsync(sql));
            Assert.Equal((true, false, before + 1), (error.IsOutcomeUnknown, error.IsTransient, Rows));
        }

        using var transaction = _db.BeginTransaction();
        _db.Execute(Insert);
        _relay.DropReply("COMMIT");
        Assert.True(Assert.Throws<ClusterSqliteException>(transaction.Commit).IsOutcomeUnknown);
        Assert.Throws<InvalidOperationException>(transaction.Commit);
        transaction.Rollback();
        Assert.Equal(writes.Length + 1, Rows);
    }

    [Fact]
    public void A_lost_transaction_is_transient_and_none_of_its_later_statements_runs()
    {
        _db.Execute($"BEGIN; {Insert}");
        _relay.DropRequest(Insert);
        foreach (string sql in (string[])[Insert, Insert, "COMMIT"])
            Assert.True(Assert.Throws<ClusterSqliteException>(() => _db.Execute(sql)) is { IsTransient: true, IsOutcomeUnknown: false });
        _db.Execute(Insert);
        Assert.Equal(1, Rows);
    }

    [Fact]
    public void A_savepoint_that_was_not_sent_ends_with_its_transaction()
    {
        using (var lost = _db.BeginTransaction())
        {
            lost.Save("a");
            _relay.DropRequest(Insert);
            Assert.True(Assert.Throws<ClusterSqliteException>(() => _db.Execute(Insert)).IsTransient);
            Assert.True(Assert.Throws<ClusterSqliteException>(() => lost.Save("b")).IsTransient);
        }

        _db.Execute(Insert);
        using var other = TestNode.Open(_direct);
        Assert.Equal(1, other.ExecuteScalar<int>("SELECT count(*) FROM t"));
    }

    // In these three, the writer's idle limit would take 10 s.
    [Fact]
    public void A_repeated_BEGIN_does_not_wait_for_the_lock_of_its_first_copy()
    {
        _relay.DropReply("BEGIN IMMEDIATE");
        _db.Execute("BEGIN IMMEDIATE", commandTimeout: 8);
        _db.Execute($"{Insert}; COMMIT");
        Assert.Equal((true, 1), (_relay.HasCut, Rows));
    }

    [Fact]
    public void A_transaction_whose_next_baton_is_lost_gives_up_the_lock()
    {
        _db.Execute("BEGIN IMMEDIATE");
        _relay.DropReply(Insert);
        Assert.True(Assert.Throws<ClusterSqliteException>(() => _db.Execute(Insert)).IsTransient);
        using var other = TestNode.Open(_direct);
        Assert.Equal(1, other.ExecuteScalar<int>($"{Insert}; SELECT count(*) FROM t", commandTimeout: 8));
    }

    [Fact]
    public void The_end_of_a_disposed_transaction_is_sent_again_if_it_is_lost()
    {
        _db.Execute($"BEGIN IMMEDIATE; {Insert}");
        _relay.DropRequest("\"close\"");
        _db.Dispose();
        using var other = TestNode.Open(_direct);
        Assert.Equal(1, other.ExecuteScalar<int>($"{Insert}; SELECT count(*) FROM t", commandTimeout: 8));
        Assert.True(_relay.HasCut);
    }

    [Fact]
    public void A_query_is_repeated_with_its_pragmas_and_other_lost_state_is_an_error()
    {
        _db.Execute($"PRAGMA foreign_keys = 0; BEGIN; PRAGMA foreign_keys = 1; {Insert}; COMMIT");
        _relay.DropReply("count");
        Assert.Equal((1, 0), (Rows, _db.ExecuteScalar<int>("PRAGMA foreign_keys")));
        Assert.Equal(1, _db.ExecuteScalar<int>("SELECT last_insert_rowid()"));

        _relay.DropRequest(Insert);
        Assert.Throws<ClusterSqliteException>(() => _db.Execute(Insert));
        Assert.Equal(0, _db.ExecuteScalar<int>("PRAGMA foreign_keys"));
        Assert.Contains("were lost", Assert.Throws<ClusterSqliteException>(() => _db.Execute("SELECT last_insert_rowid()")).Message);
        Assert.Equal(2, _db.ExecuteScalar<int>($"{Insert}; SELECT last_insert_rowid()"));

        _db.Execute("CREATE TEMP TABLE t(v)");
        _relay.DropReply("count");
        Assert.Contains("temporary", Assert.Throws<ClusterSqliteException>(() => Rows).Message);
        _db.Close();
        Assert.Equal(2, Rows);
    }

    [Fact]
    public async Task A_cancelled_or_disposed_transaction_leaves_no_rows_and_no_lock()
    {
        using var holder = TestNode.Open(_direct);
        holder.Execute($"BEGIN IMMEDIATE; {Insert}");
        using var cancellation = new CancellationTokenSource();
        var waiting = _db.ExecuteAsync(new($"BEGIN IMMEDIATE; {Insert}", cancellationToken: cancellation.Token));
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        holder.Dispose();
        await _db.ExecuteAsync(Insert);
        Assert.Equal(1, Rows);
    }

    public void Dispose()
    {
        _db.Dispose();
        _relay.Dispose();
    }
}
