using System.Net;
using System.Net.Http.Headers;
using Akka.Persistence.Query;
using Akka.Persistence.Replicated.Client;

namespace Cluster.Journal.Tests;

[Collection(nameof(SharedNode))]
public class VerbTests(SharedNode shared)
{
    [Fact, Trait("Tier", "2")]
    public async Task A_journal_is_listed_shown_and_dropped_and_its_neighbour_stays()
    {
        await using Application app = shared.Start(), other = shared.Start();
        await Task.WhenAll(Enumerable.Range(0, 300).Select(id => app.PersistAsync($"id-{id}", "x")));
        await app.PersistAsync("a &é", [.. Enumerable.Repeat(new string('x', 1000) + "#tag", 4000)]);
        await (await app.RecoverAsync("id-0")).SaveAsync("state");
        await (await app.RecoverAsync("only-snapshot")).SaveAsync("state");
        await other.PersistAsync("id-0", "kept");

        Assert.Contains($"{app.Name}\topen", await shared.Node.JournalAsync(0, "list"));
        string[] ids = (await shared.Node.JournalAsync(0, "ids", app.Name)).TrimEnd().Split('\n');
        Assert.Equal(302, ids.Length);
        Assert.Contains("only-snapshot\thighest=0\tsnapshot=0", ids);
        string[] events = (await shared.Node.JournalAsync(0, "events", app.Name, "a &é", "--from", "3751")).TrimEnd().Split('\n');
        var last = Assert.Single(await app.ListAsync(app.Queries.CurrentEventsByPersistenceId("a &é", 4000, 4000)));
        Assert.Equal(250, events.Length);
        Assert.Matches($"^4000\t.*offset={((Sequence)last.Offset).Value}\ttags=tag\t.*x#tag", events[^1]);

        Assert.Contains("--yes", await shared.Node.JournalAsync(2, "drop", app.Name));
        await shared.Node.CallAsync($"JOURNAL.CLAIM {Store.Of(app.System).PartitionOf("id-0").Key} \"\" d"); // an interrupted drop
        Assert.Contains("being dropped", (await Record.ExceptionAsync(() => app.RecoverAsync("id-0")))?.Message);
        await shared.Node.JournalAsync(0, "drop", app.Name, "--yes");
        Assert.Contains("there is no journal", await shared.Node.JournalAsync(2, "ids", app.Name));
        Assert.True(await app.RecoverAsync("id-0") is { Snapshot: null, Highest: 0 });
        Assert.Equal(["kept"], (await other.RecoverAsync("id-0")).Events);
    }

    [Fact]
    public async Task A_scan_for_partitions_names_only_those_that_its_user_may_read()
    {
        await using Application app = shared.Start(), other = shared.Start(), written = shared.Start();
        await Task.WhenAll(app.PersistAsync("a", "x"), other.PersistAsync("a", "x"), written.PersistAsync("a", "x"));
        Assert.Equal("+OK", await shared.Node.CallAsync(
            $"ACL SETUSER scanner on >secret ~journal:{app.Name}:* %W~journal:{written.Name}:* +@all"));
        string key = Store.Of(app.System).PartitionOf("a").Key, names = "", cursor = "0";
        do
        {
            string replies = await shared.Node.RepliesAsync("AUTH scanner secret", $"JOURNAL.PARTITIONS {cursor} {key}");
            (names, cursor) = (names + replies, replies.Split("\r\n").Single(line => line.StartsWith(':'))[1..]);
        }
        while (cursor != "0");

        Assert.Contains(key, names);
        Assert.DoesNotContain(other.Name, names);
        Assert.DoesNotContain(written.Name, names);
    }

    [Fact]
    public async Task An_applications_user_sees_only_its_journal_and_drops_none()
    {
        await using Application app = shared.Start(), other = shared.Start();
        await Task.WhenAll(app.PersistAsync("a", "x"), other.PersistAsync("a", "x"));
        Assert.Equal("+OK", await shared.Node.CallAsync(
            $"ACL SETUSER shop on >secret ~journal:{app.Name}:* +@read +@write +@connection -@dangerous http:view"));
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false }) { BaseAddress = shared.Node.HttpAddress };
        http.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Basic", Convert.ToBase64String("shop:secret"u8));
        string journals = await http.GetStringAsync("api/journals");
        Assert.Equal($$"""{"journals":[{"name":"{{app.Name}}","state":"open","mayDrop":false}]}""", journals.Trim());
        Assert.Contains("\"highest\":1", await http.GetStringAsync($"api/journals/ids?journal={app.Name}"));
        Assert.Equal(HttpStatusCode.Forbidden, (await http.GetAsync($"api/journals/events?journal={other.Name}&id=a")).StatusCode);
        Assert.Equal(HttpStatusCode.Forbidden, (await http.DeleteAsync($"api/journals?journal={app.Name}")).StatusCode);
    }
}
