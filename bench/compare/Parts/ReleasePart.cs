using System.Net;
using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>
/// The part <c>release</c>: what each kind of data costs in two builds. Each has three nodes with TLS and the defaults of `cluster start`,
/// and clients use the leader.
/// </summary>
internal sealed class ReleasePart(Session session, Launcher launcher, Results results)
{
    private const int Many = 16;

    private static readonly Work SetField = new("HSET", "HSET hash:# field ?", Expected.Integer) { Keys = 10_000 };

    private readonly StandaloneClusters _clusters = new(session, launcher);
    private readonly Dictionary<DnsEndPoint, DataClients> _clients = [];

    public void Run()
    {
        var options = session.Options;
        if (!options.Has("release")) return;
        Work commit = Of("SQL commit", (clients, _) => clients.InsertRowAsync());
        var works = session.Selected(
            Work.Set.From(1), Work.Set, Work.Set.Pipelined(), Work.Get, SetField,
            commit.From(1), commit.From(Many), Of("SQL query", (clients, _) => clients.SelectRowAsync()).From(Many),
            Of("document insert", (clients, _) => clients.InsertDocumentAsync()).From(Many),
            Of("document get", (clients, _) => clients.GetDocumentAsync()).From(Many),
            Of("journal persist", (clients, client) => clients.PersistAsync(client)).From(Many));
        if (works is []) return;
        Contender[] both = [Start(Names.Cluster, options.Program), Start(Names.Before(Names.Cluster), options.Before!)];
        session.Fill(both, Work.Set);
        var figures = session.Rounds(both, works);
        foreach (var clients in _clients.Values) clients.Dispose();
        _clusters.CheckLeadersAndStop();
        var (now, before) = (both[0].Name, both[1].Name);
        results.Release = [.. works.SelectMany(work => CostChange.Of(work, figures.Of(before, work), figures.Of(now, work)))];
        foreach (var change in results.Release.Where(change => change.IsWorse)) session.Complain($"Worse: {change}");
    }

    private Work Of(string name, Func<DataClients, int, Task> operation) => new(name, "", Expected.Ok)
    {
        Library = (target, work, duration) =>
            DataClients.Repeat(work, duration, client => operation(_clients[target.Addresses[0]], client)),
    };

    private Contender Start(string name, string program)
    {
        var line = _clusters.Start(name, program, usesTls: true);
        if (line is { Server: { } server, Address: { } leader })
        {
            int httpPort = server.HttpPorts[Array.IndexOf(server.Target.Addresses, leader)];
            _clients[leader] = new DataClients(leader, httpPort, server.Target.Tls!, server.Target.Authority!);
            session.Try(name, server, () => _clients[leader].Prepare(Many));
        }

        return line with { CountsRounds = true };
    }
}
