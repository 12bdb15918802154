using System.CommandLine;
using Cluster.Bench.Sqlite;

string[] all = ["sync", "restore", "writers", "memory", "query"];
var rows = new Argument<string[]>("rows") { DefaultValueFactory = _ => all }.AcceptOnlyFromAmong(all);
var program = new Option<string>("--program") { DefaultValueFactory = _ => "artifacts/cluster/Cluster.Node" };
var megabytes = new Option<int>("--megabytes") { Description = "For the rows memory and query.", DefaultValueFactory = _ => 1000 };
var rounds = new Option<int>("--rounds") { DefaultValueFactory = _ => 5 };
var root = new RootCommand("SQLite replication beside the bare database. It works in $TMPDIR.") { rows, program, megabytes, rounds };
root.SetAction(async (parsed, _) =>
{
    foreach (string row in parsed.GetRequiredValue(rows))
    {
        using var database = new SampleDatabase();
        await (row switch
        {
            "sync" => ThroughputRows.SyncAsync(database, parsed.GetValue(rounds)),
            "restore" => ThroughputRows.CompactAndRestoreAsync(database, parsed.GetValue(rounds)),
            "writers" => WriterRows.RunAsync(database, parsed.GetRequiredValue(program), parsed.GetValue(rounds)),
            "query" => QueryRows.RunAsync(database, parsed.GetValue(megabytes)),
            _ => MemoryRows.RunAsync(database, parsed.GetRequiredValue(program), parsed.GetValue(megabytes)),
        });
    }
});
return await root.Parse(args).InvokeAsync();
