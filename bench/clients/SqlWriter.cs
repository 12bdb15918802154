using System.Data.Common;
using Cluster.Sqlite.Client;

namespace Cluster.Bench.Clients;

internal sealed class SqlWriter(string nodes) : Writer("SQL")
{
    public static async Task<Writer> OpenAsync(string nodes)
    {
        var writer = new SqlWriter(nodes);
        await writer.QueryAsync("CREATE TABLE numbers(number)");
        return writer;
    }

    protected override Task AddAsync(int number) => QueryAsync($"INSERT INTO numbers VALUES({number})");

    protected override Task<IEnumerable<int>> ReadAsync() => QueryAsync("SELECT number FROM numbers");

    private async Task<IEnumerable<int>> QueryAsync(string sql)
    {
        await using DbConnection db = new ClusterSqliteConnection($"Nodes={nodes};Database=bench;Create=true;Local Reads=false");
        await db.OpenAsync();
        await using var command = db.CreateCommand();
        command.CommandText = sql;
        await using var rows = await command.ExecuteReaderAsync();
        List<int> numbers = [];
        while (await rows.ReadAsync()) numbers.Add(rows.GetInt32(0));
        return numbers;
    }
}
