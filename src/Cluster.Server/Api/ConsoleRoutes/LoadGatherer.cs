using System.Text;
using Cluster.Server.Api.Access;
using Cluster.Server.Backend;
using Cluster.Server.Http;
using Cluster.Server.Redis;
using Cluster.Server.Redis.Commands;
using Cluster.Server.Redis.Diagnostics;
using Cluster.Shards.Batches;

namespace Cluster.Server.Api.ConsoleRoutes;

/// <param name="Silent">The nodes that do not answer, or run an older release.</param>
internal sealed record LoadDocument(LoadDocument.NodeRow[] Nodes, string[] Silent)
{
    /// <summary>A list is null if the caller may not run the command that shows it.</summary>
    public sealed record NodeRow(
        string Node, CommandRow[] Commands, HotKeyRow[] HotKeys, int Connections, ClientRow[]? Clients, SlowRow[]? SlowLog);

    public sealed record CommandRow(string Name, long Calls, long Failed, long Micros);

    public sealed record HotKeyRow(int Database, string Key, double PerSecond);

    public sealed record ClientRow(string Address, string Name, string User, string Command, long IdleSeconds, long Bytes);

    public sealed record SlowRow(DateTime Time, long Micros, string[] Words, string Client);
}

/// <summary>Answers /api/load. Other nodes report everything, and this one removes what the caller may not see.</summary>
internal sealed class LoadGatherer(NodeHandle self, ClientRegistry connected, SlowLog slowLog, PeerClient peers)
{
    private const int RowsMax = 50;

    public async Task<LoadDocument> GetAsync(ConsoleRequest request)
    {
        var answers = await peers.AskOthersAsync<LoadDocument>(self, request.Context).ConfigureAwait(false);
        var rows = answers.SelectMany(other => other.Answer?.Nodes ?? []).Prepend(Own());
        return new(
            [.. rows.Select(row => Filter(row, request.Caller))],
            [.. answers.Where(other => other.Answer is null).Select(other => other.Node.Name)]);
    }

    private LoadDocument.NodeRow Filter(LoadDocument.NodeRow row, Caller caller)
    {
        // The slow log keeps shortened arguments, which cannot be matched with key patterns.
        bool seesArguments = caller.User.Restrictions?.Selectors
            .Any(selector => selector.ReadsAllKeys && Enumerable.Range(0, self.Databases).All(selector.Databases.Allow)) != false;
        return row with
        {
            HotKeys = [.. row.HotKeys.Where(hot => caller.MaySee(hot.Database, ByteText.Parse(hot.Key)))],
            Clients = caller.MayRun(0, ConsoleRequest.Words("CLIENT", "LIST")) ? row.Clients : null,
            SlowLog = !caller.MayRun(0, ConsoleRequest.Words("SLOWLOG", "GET")) ? null
                : [.. row.SlowLog!.Select(slow => seesArguments ? slow : slow with { Words = [slow.Words[0], "(arguments hidden)"] })],
        };
    }

    private static string TextOf(string latin1) => ByteText.Of(Encoding.Latin1.GetBytes(latin1, 0, Math.Min(latin1.Length, 256)));

    private LoadDocument.NodeRow Own()
    {
        var (counts, directory) = (connected.CountSinceStart(), self.Backend?.Directory);
        var commands =
            from spec in CommandTable.WithSubcommands
            let count = counts[spec]
            where count.Calls + count.Rejected > 0
            select new LoadDocument.CommandRow(spec.Name, count.Calls, count.Failed + count.Rejected, count.Micros);
        var hotKeys = (directory?.Serving ?? []).SelectMany(cell => cell.Traffic.Hot.Top(RowsMax))
            .OrderByDescending(hot => hot.PerSecond).Take(RowsMax)
            .Select(hot => new LoadDocument.HotKeyRow(hot.Database, ByteText.Of(hot.Name), hot.PerSecond));
        var clients = connected.All.OrderBy(client => (IdleSeconds(client), client.Id)).Take(RowsMax).OrderBy(client => client.Id)
            .Select(client => new LoadDocument.ClientRow(
                client.Remote, TextOf(client.Name), TextOf(client.User.Rules.Name),
                client.LastCommand is >= 0 and var last ? CommandTable.WithSubcommands[last].Name : "",
                IdleSeconds(client), client.Connection?.HeldBytes ?? 0));
        var slow = slowLog.Newest(RowsMax).Select(entry => new LoadDocument.SlowRow(
            DateTime.UnixEpoch.AddSeconds(entry.At), entry.Micros, [.. entry.Arguments.Select(TextOf)],
            entry.ClientName is "" ? entry.Address : TextOf(entry.ClientName)));
        return new(self.NodeName, [.. commands], [.. hotKeys], connected.Count, [.. clients], [.. slow]);

        static long IdleSeconds(ClientSession client) => client.Connection?.Usage().IdleSeconds ?? 0;
    }
}
