using Akka.Persistence.Replicated;
using Cluster.Scenarios.Journal;
using Xunit;
using static Cluster.Scenarios.Undo.ArchivedNode;

namespace Cluster.Scenarios.Undo;

[Trait("Tier", "2")]
public sealed class EventUndoScenarios(ArchivedNode node) : IClassFixture<ArchivedNode>
{
    private int ClientPort => node.Node.HttpAddress.Port - 1;

    /// <summary>
    /// A seed's bits say whether its mistake deletes, whether it persists, and whether the actor persists later. A twin of each actor
    /// has the same writes without the mistake.
    /// </summary>
    [Fact]
    public async Task An_interrupted_undo_gives_the_run_without_the_mistake_unless_later_events_follow_it()
    {
        await using Diary diary = new(node.Cluster, "seeded"), twins = new(node.Cluster, "twins");
        int[] seeds = [1, 2, 3, 5, 6, 7];
        var randoms = seeds.ToDictionary(seed => seed, seed => new Random(seed));
        await BothAsync(seed => [Texts("old", randoms[seed].Next(300, 500)), (long)randoms[seed].Next(20)]);
        await diary.WriteAsync("other", [Texts("other", 3)]);
        string[] undo = await UndoOfAsync(async () =>
        {
            await diary.WriteAsync("other", [Texts("other", 2), 1L]);
            foreach (int seed in seeds)
            {
                if ((seed & 2) != 0) await diary.WriteAsync($"a{seed}", Texts("wrong", randoms[seed].Next(140, 300)), "wrong state");
                if ((seed & 1) != 0) await diary.WriteAsync($"a{seed}", (long)randoms[seed].Next(200, 300));
            }
        });
        await BothAsync(seed => (seed & 4) == 0 ? [] : [Texts("new", randoms[seed].Next(1, 9))]);
        var other = await RecoveredAsync(diary, "other");
        var stale = await diary.StartAsync("a2");

        await Parallel.ForEachAsync(seeds, new ParallelOptions { MaxDegreeOfParallelism = 3 }, async (seed, _) =>
        {
            string id = $"a{seed}";
            string[] words = [.. undo, "--journal", "seeded", "--actor", id];
            var present = await RecoveredAsync(diary, id);
            var dry = await node.RunAsync([.. words, "--dry-run"]);
            Assert.Equal(present, await RecoveredAsync(diary, id));
            if (seed != 6) await node.InterruptAsync(words, ClientPort, "JOURNAL.AMEND", times: 1);

            bool isFollowed = (seed & 6) == 6;
            (await node.RunAsync(words)).Is(isFollowed ? 1 : 0, dry.Conflicts);
            Assert.Equal(isFollowed ? 2 : 0, dry.Conflicts.Length);
            Assert.Equal(isFollowed ? present : await RecoveredAsync(twins, id), await RecoveredAsync(diary, id));
        });

        var (events, expected) = (await diary.DescribeAsync(), await twins.DescribeAsync());
        Assert.Equal(Of(expected).Order(), Of(events).Order());
        Assert.Equal(other, await RecoveredAsync(diary, "other"));
        await Assert.ThrowsAsync<InvalidOperationException>(() => stale("stale state"));
        await Assert.ThrowsAsync<StaleWriterException>(() => stale(Texts("stale", 1)));
        await diary.WriteAsync("a2", [Texts("fresh", 1)]);
        Assert.EndsWith("fresh 0", await RecoveredAsync(diary, "a2"));

        // Without offsets, and without the events that are conflicts.
        static IEnumerable<string> Of(List<string> lines) =>
            lines.Select(line => line.Split(' ')).Where(words => words[1] != "other" && !(words[1] is "a6" or "a7" && words[3] != "old"))
                .Select(words => string.Join(' ', words[1..]));

        async Task BothAsync(Func<int, object[]> ordersOf)
        {
            foreach (var (seed, orders) in seeds.Select(seed => (seed, ordersOf(seed))))
                await Task.WhenAll(diary.WriteAsync($"a{seed}", orders), twins.WriteAsync($"a{seed}", orders));
        }
    }

    [Fact]
    public async Task One_actor_returns_after_a_drop_or_a_deletion_and_no_number_is_used_twice()
    {
        await using var diary = new Diary(node.Cluster, "diary");
        await diary.WriteAsync("compacted", Texts("old", 5), "state", 5L, Texts("old", 300));
        await diary.WriteAsync("reused", [Texts("old", 4)]);
        await diary.WriteAsync("trimmed", [Texts("old", 6)]);
        var past = await diary.DescribeAsync("compacted", "trimmed");
        string[] restore = ["restore", "--time", Now(), "--journal", "diary"];
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        string[] undo = await UndoOfAsync(async () =>
            (await http.DeleteAsync(new Uri(node.Node.HttpAddress, "/api/journals?journal=diary"))).EnsureSuccessStatusCode());
        await diary.WriteAsync("reused", [Texts("new", 2)]);

        (await node.RunAsync([.. undo, "--journal", "diary", "--actor", "reused"]))
            .Is(1, "conflict events 1 to 2 of reused", "conflict events 3 to 4 of reused");

        // The reply to the first events is lost.
        await node.InterruptAsync([.. undo, "--journal", "diary", "--actor", "compacted"], ClientPort, "JOURNAL.AMEND", 1,
            () => Task.CompletedTask);
        Assert.Equal(past[0], (await diary.DescribeAsync("compacted"))[0]);

        string[] different = ["different events 1 to 2 of reused", "different events 3 to 4 of reused"];
        string[] same = ["equal events 6 to 305 of compacted", "equal snapshot 5 of compacted"];
        (await node.RunAsync([.. restore, "--dry-run"])).Is(1, [.. different, .. same, "missing events 1 to 6 of trimmed"]);
        (await node.RunAsync(restore)).Is(1, different);
        (await node.RunAsync([.. restore, "--replace"])).Is(2);
        Assert.Equal("", await RecoveredAsync(diary, "trimmed"));
        (await node.RunAsync([.. restore, "--only-missing"])).Is(0, different);
        var present = await diary.DescribeAsync("compacted", "trimmed");
        Assert.Equal(past.Where(line => !line.Contains("reused")), present.Where(line => !line.Contains("reused")));

        var running = await diary.StartAsync("trimmed");
        await diary.WriteAsync("trimmed", 3L);
        (await node.RunAsync([.. restore, "--actor", "trimmed"])).Is(0);
        await running(Texts("new", 1));
        Assert.Equal("old 0,old 1,old 2,old 3,old 4,old 5,new 0", await RecoveredAsync(diary, "trimmed"));
        Assert.Equal("new 0,new 1", await RecoveredAsync(diary, "reused"));
        await CheckSnapshotOverDeletedEventsAsync(diary);
    }

    [Fact]
    public async Task Without_an_actor_an_undo_takes_back_a_whole_drop_and_nothing_else()
    {
        await using var diary = new Diary(node.Cluster, "whole");
        await diary.WriteAsync("compacted", Texts("old", 5), "state", 5L, Texts("old", 2));
        await diary.WriteAsync("reused", [Texts("old", 2)]);
        string[] harmless = await UndoOfAsync(() => diary.WriteAsync("plain", [Texts("old", 3)]));
        (await node.RunAsync([.. harmless, "--journal", "whole"])).Is(2);
        string compacted = await RecoveredAsync(diary, "compacted");

        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        string[] undo = await UndoOfAsync(async () =>
        {
            (await http.DeleteAsync(new Uri(node.Node.HttpAddress, "/api/journals?journal=whole"))).EnsureSuccessStatusCode();
            await diary.WriteAsync("fresh", [Texts("new", 1)]);
        });
        await diary.WriteAsync("reused", [Texts("new", 2)]);
        undo = [.. undo, "--journal", "whole"];

        const string Reused = "conflict events 1 to 2 of reused", Plain = "events 1 to 3 of plain";
        (await node.RunAsync([.. undo, "--dry-run"]))
            .Is(1, Reused, "restored snapshot 5 of compacted", "restored events 6 to 7 of compacted", $"restored {Plain}");
        (await node.RunAsync([.. undo, node.Keeping(Plain)])).Is(1, Reused, $"conflict {Plain}");
        Assert.Equal("", await RecoveredAsync(diary, "plain"));
        (await node.RunAsync(undo)).Is(1, Reused);
        Assert.Equal(compacted, await RecoveredAsync(diary, "compacted"));
        Assert.Equal("old 0,old 1,old 2", await RecoveredAsync(diary, "plain"));
        Assert.Equal("new 0,new 1", await RecoveredAsync(diary, "reused"));
        Assert.Equal("new 0", await RecoveredAsync(diary, "fresh"));
    }

    private static string[] Texts(string word, int count) => [.. Enumerable.Range(0, count).Select(i => $"{word} {i}")];

    /// <summary>Without the highest number, which an undo raises.</summary>
    private static async Task<string> RecoveredAsync(Diary diary, string id) => (await diary.RecoverAsync(id)).Split(' ', 3)[2];

    /// <summary>The mistake adds events and a snapshot, and deletes some or all of them. Only the snapshot has those.</summary>
    private async Task CheckSnapshotOverDeletedEventsAsync(Diary diary)
    {
        (string Id, int Added, long Deleted)[] actors =
            [("some", 10, 15), ("all", 10, 20), ("fenced", 10, 20), ("killed", 10, 15), ("halfway", 300, 15), ("resumed", 300, 15)];
        await Task.WhenAll(actors.Select(one => diary.WriteAsync(one.Id, [Texts("old", 10)])));
        string[] undo = await UndoOfAsync(() =>
            Task.WhenAll(actors.Select(one => diary.WriteAsync(one.Id, Texts("wrong", one.Added), "wrong state", one.Deleted))));
        undo = [.. undo, "--journal", "diary", "--actor"];
        string wrong = await RecoveredAsync(diary, "killed"), old = string.Join(',', Texts("old", 10));
        await Task.WhenAll(OvertakeAsync("some"), OvertakeAsync("all"), KillAsync());
        await Task.WhenAll(FenceAsync(), PersistHalfwayAsync(), ResumeAsync());
        var events = (await diary.DescribeAsync()).Select(line => line.Split(' '));
        Assert.DoesNotContain(events, words => words is [_, "some" or "all" or "halfway", _, "old", ..]);

        // The actor persists after the undo has looked, and before its first change.
        async Task OvertakeAsync(string id)
        {
            var running = await diary.StartAsync(id);
            string text = await node.InterruptAsync([.. undo, id], ClientPort, "JOURNAL.DELETE", 1, () => running(Texts("new", 1)));
            Assert.Contains($"\"conflict\",\"item\":\"snapshot 20 of {id}\"", text);
            Assert.Equal($"{wrong},new 0", await RecoveredAsync(diary, id));
        }

        // The reply to the first change is lost too.
        async Task FenceAsync()
        {
            var running = await diary.StartAsync("fenced");
            await node.InterruptAsync([.. undo, "fenced"], ClientPort, "JOURNAL.AMEND", 1, () => Task.CompletedTask);
            await Assert.ThrowsAsync<StaleWriterException>(() => running(Texts("new", 1)));
            Assert.Equal(old, await RecoveredAsync(diary, "fenced"));
        }

        async Task PersistHalfwayAsync()
        {
            await node.InterruptAsync([.. undo, "halfway"], ClientPort, "JOURNAL.AMEND", times: 1);
            await diary.WriteAsync("halfway", [Texts("new", 1)]);
            Assert.Contains("conflict events 1 to 10 of halfway", (await node.RunAsync([.. undo, "halfway"])).Conflicts);
        }

        async Task ResumeAsync()
        {
            await node.InterruptAsync([.. undo, "resumed"], ClientPort, "JOURNAL.AMEND", times: 2);
            (await node.RunAsync([.. undo, "resumed"])).Is(0);
            Assert.Equal(old, await RecoveredAsync(diary, "resumed"));
        }

        // An actor that starts between the two runs still has the mistake in its state.
        async Task KillAsync()
        {
            await node.InterruptAsync([.. undo, "killed"], ClientPort, "JOURNAL.AMEND", times: 1);
            Assert.Equal(wrong, await RecoveredAsync(diary, "killed"));
            var stale = await diary.StartAsync("killed");
            (await node.RunAsync([.. undo, "killed"])).Is(0);
            await Assert.ThrowsAsync<StaleWriterException>(() => stale(Texts("stale", 1)));
            Assert.Equal(old, await RecoveredAsync(diary, "killed"));
        }
    }
}
