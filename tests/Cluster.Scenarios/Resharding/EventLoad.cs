using System.Text.RegularExpressions;
using Cluster.Scenarios.Harness;
using Xunit;

namespace Cluster.Scenarios.Resharding;

/// <summary>Each client appends tagged events to a partition of its own. Like the plugin, it repeats a write until it succeeds.</summary>
internal sealed class EventLoad : ClientLoad
{
    private readonly int[] _stored = new int[4];

    public EventLoad(IEnumerable<int> ports, TimeSpan pace) : base(ports, pace) => Begin(_stored.Length);

    public Task StopAsync() => EndAsync();

    /// <summary>The id's series and the tag's have each event once, in order. The last write may have had no reply.</summary>
    public async Task VerifyAsync(RespClient client)
    {
        foreach (var (partition, stored) in _stored.Index())
        {
            var events = await ReadAsync(client, partition, "eid");
            Assert.InRange(events.Count, stored, stored + 1);
            Assert.Equal(Enumerable.Range(1, events.Count), events);
            Assert.Equal(events, await ReadAsync(client, partition, "ttag"));
        }
    }

    protected override async Task RoundAsync(int connection, RespClient client)
    {
        int next = _stored[connection] + 1;
        var reply = await client.CallAsync(
            "JOURNAL.APPEND", $"events:{connection}", "0", "id", "NEXT", "1", $"{next}", "1", "tag", $"<event {next}>");
        if (reply.Kind == ReplyKind.Error)
        {
            Assert.Matches("^(UNKNOWN|TRYAGAIN|CLUSTERDOWN|LOADING)", reply.Text);
            return;
        }

        _stored[connection] = next;
        NoteAcknowledged();
    }

    private static async Task<List<int>> ReadAsync(RespClient client, int partition, string series)
    {
        const long End = 1L << 60;
        List<int> events = [];
        for (long from = 0; from <= End;)
        {
            var page = (await client.AnswerAsync("JOURNAL.READ", $"events:{partition}", series, $"{from}", $"{End}")).Items!;
            events.AddRange(Regex.Matches(page[1].Text, @"<event (\d+)>").Select(found => int.Parse(found.Groups[1].Value)));
            from = long.Parse(page[0].Text) + 1;
        }

        return events;
    }
}
