using System.Diagnostics;
using Cluster.Bench.Compare.Load;
using Cluster.Bench.Compare.Report;
using Cluster.Bench.Compare.Servers;

namespace Cluster.Bench.Compare.Parts;

/// <summary>Overwrites of the large data set on three nodes, while a move copies all of it and while none does.</summary>
internal static class MovesPart
{
    public const string Still = "no move";

    private const string SlowRate = "4MiB";

    public static void Run(Session session, Launcher launcher, Results results)
    {
        var options = session.Options;
        if (!options.Has("moves") || session.Selected(LargePart.On(Work.Set, options)) is not [var work]) return;
        int shards = 3;
        if (session.Start(options.Program, () => launcher.Nodes(options.Program, 3, shards)) is not { } server) return;
        Contender[] all = [Moving("a move"), new(Still, server), Moving($"a move with `--rate {SlowRate}`", "RATE", SlowRate)];
        session.Fill(all, work);
        results.Moves = session.Rounds(all, [work]);
        // The figures count only if every key has arrived.
        session.Fill(all, LargePart.On(Work.Get, options));

        Contender Moving(string name, params string[] words) => new(name, server)
        {
            During = () =>
            {
                shards = shards == 3 ? 4 : 3;
                Move(server.Target, [$"{shards}", .. words]);
            },
        };
    }

    /// <summary>Returns when the move has finished.</summary>
    /// <exception cref="IOException">It was refused or cancelled, or makes no progress.</exception>
    public static void Move(Target target, params string[] goal)
    {
        string before = Status(), seen = before;
        Resp.Call(target, target.Addresses[0], ["CLUSTER", "RESHARD", .. goal]);
        for (var unchanged = Stopwatch.StartNew(); unchanged.Elapsed < Connection.Patience; Thread.Sleep(100))
        {
            string status = Status();
            if (status == seen || status.Split(' ')[0] == before.Split(' ')[0]) continue;
            seen = status;
            unchanged.Restart();
            if (status.Contains(" state=finished ", StringComparison.Ordinal)) return;
            if (status.Contains(" state=cancelled ", StringComparison.Ordinal)) break;
        }

        throw new IOException($"the move did not finish: {seen}");

        string Status() => ((string)Resp.Call(target, target.Addresses[0], "CLUSTER", "RESHARD", "STATUS")!).Split('\n')[0];
    }
}
