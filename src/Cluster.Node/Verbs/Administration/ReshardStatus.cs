using System.Globalization;
using System.Text.RegularExpressions;
using Cluster.Shards.Topology.Moves;

namespace Cluster.Node.Verbs.Administration;

/// <summary>The reply to CLUSTER RESHARD STATUS.</summary>
internal sealed class ReshardStatus
{
    private readonly Dictionary<string, string>[] _lines;

    public ReshardStatus(string text)
    {
        _lines = [.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries).Select(FieldsOf)];
        if (_lines is not [var move, ..] || !move.ContainsKey("move")) throw new IOException("expected the status of a move as reply");
        Newest = new((int)Number(move["move"]), move["state"], [], [], Number(move["copied"]), Number(move["total"]), Number(move["rate"]),
            move["reason"]);
    }

    public MoveProgress Newest { get; }

    public bool IsMoving => Newest.State is not (MoveProgress.None or MoveProgress.Finished or MoveProgress.Cancelled);

    public IEnumerable<string> Addresses => _lines.Where(line => line.ContainsKey("node")).Select(line => line["resp"]);

    public bool WasCancelled(int move) => _lines[0]["cancelled-moves"].Split(',').Contains(move.ToString(CultureInfo.InvariantCulture));

    public void WriteShards(TextWriter to) => TextTable.Write(to,
    [
        ["shard", "state", "leader", "size", "keys"],
        .. _lines.Where(line => line.ContainsKey("shard")).Select(line => new[]
        {
            line["shard"], line["life"], line["leader"] is "" ? "none" : line["leader"], MoveCost.SizeText(Number(line["bytes"])),
            line["keys"],
        }),
    ]);

    private static long Number(string text) => long.Parse(text, CultureInfo.InvariantCulture);

    private static Dictionary<string, string> FieldsOf(string line) => Regex.Matches(line, @"(reason|keys)=.*|[a-z-]+=\S*")
        .Select(field => field.Value.Split('=', 2)).ToDictionary(pair => pair[0], pair => pair[1]);
}
