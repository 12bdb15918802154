using Cluster.Scenarios.Clients;

namespace Cluster.Twins.Redis;

/// <summary>Strings, times, transactions and the commands of a connection, from two clients. Halfway, a feed is switched on.</summary>
internal sealed class KeysProgram(Run run, Clients clients, Feed feed)
{
    private const int Steps = 150;
    private const string SameTime = "the same time";

    private bool _agrees = true;

    public static async Task RunAsync(Run run)
    {
        using var clients = new Clients(run);
        await using var feed = new Feed(run);
        await new KeysProgram(run, clients, feed).RunAsync();
    }

    private async Task RunAsync()
    {
        var random = new Random(run.Seed);
        var commands = new CommandGenerator(random);
        for (int step = 0; step < Steps && _agrees; step++)
        {
            if (step == Steps / 2) await feed.SwitchOnAsync();
            int client = random.Next(2), kind = random.Next(10);
            if (kind < 4) Both(client, [.. Enumerable.Range(0, random.Next(1, 20)).Select(_ => commands.OnKeys(oneShard: false))]);
            else if (kind < 5) Both(client, commands.OnConnection(), commands.OnConnection(), commands.OnConnection());
            else if (kind < 6) CompareState(commands.Pattern());
            else
            {
                Both(random.Next(4) == 0 ? 1 - client : client, commands.Watch());
                Both(random.Next(2), random.Next(12) == 0 ? ["FLUSHALL"] : commands.OnKeys(oneShard: true));
                Both(client, commands.Transaction());
            }
        }
    }

    private void CompareState(string pattern)
    {
        string[] reads = ["GET", "TTL", "PTTL", "EXPIRETIME", "PEXPIRETIME"];
        Both(0, [.. CommandGenerator.Keys.SelectMany(key => reads.Select(read => new[] { read, key })), ["DBSIZE"]]);
        string Scan(RawConnection at) => string.Concat(at.Scan("MATCH", pattern).Distinct().Select(key => $"<{key}>"));
        Compare(["SCAN", "MATCH", pattern], Scan(clients.Peer[0]), Scan(clients.Here[0]));
    }

    private void Both(int client, params string[][] pipeline)
    {
        foreach (var (command, expected, actual) in clients.Send(client, pipeline)) Compare(command, expected, actual);
    }

    private void Compare(string[] command, string expected, string actual)
    {
        if (IsSameTime(command[0], expected, actual)) expected = actual = SameTime;
        _agrees = _agrees && run.Compare($"{feed}: {Clients.Show(command)}", expected, actual);
    }

    /// <summary>The two servers read their clocks at different moments. A time that was given as absolute has to match exactly.</summary>
    private static bool IsSameTime(string command, string expected, string actual)
    {
        if (command is not ("TTL" or "PTTL" or "EXPIRETIME" or "PEXPIRETIME") || !long.TryParse(actual[1..], out long here)) return false;
        long redis = long.Parse(expected[1..]), second = command[0] == 'P' ? 1000 : 1;
        return redis > 0 && here >= 0 && redis < CommandGenerator.AbsoluteSeconds * second && Math.Abs(redis - here) <= 10 * second;
    }
}
