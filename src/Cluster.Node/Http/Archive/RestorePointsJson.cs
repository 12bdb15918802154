using System.Text.Json;
using Cluster.Storage.Archive.Restore;

namespace Cluster.Node.Http;

/// <summary>Restore points as JSON, for HTTP and the command line. Times are µs since 1970. Shard −1 is the meta shard.</summary>
internal static class RestorePointsJson
{
    public static void Write(Utf8JsonWriter writer, RestorePoints points)
    {
        writer.WriteString("cluster", points.Root.Cluster);
        writer.WriteNumber("generation", points.Root.Generation);
        if (points.ShardCount is { } count) writer.WriteNumber("shards", count);
        writer.WriteNumber("bytes", points.StoredBytes);
        WriteRange(writer, points.Possible);
        writer.WriteStartArray("windows");
        foreach (var window in points.Windows)
        {
            writer.WriteStartObject();
            WriteRange(writer, window);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
        writer.WriteStartArray("chains");
        foreach (var shard in points.Shards)
        {
            foreach (var chain in shard.Chains)
            {
                writer.WriteStartObject();
                writer.WriteNumber("shard", shard.Shard);
                if (chain.Start is { } snapshot) writer.WriteString("snapshot", snapshot.Name);
                writer.WriteNumber("after", chain.StartMark.Lsn.Value);
                writer.WriteNumber("through", chain.End.Value);
                writer.WriteNumber("fromTime", shard.Times.From(chain));
                writer.WriteNumber("throughTime", shard.Times.CompleteThrough(chain.End));
                writer.WriteEndObject();
            }
        }

        writer.WriteEndArray();
        writer.WriteStartArray("missing");
        foreach (var hole in points.Shards.SelectMany(static shard => shard.Holes))
        {
            writer.WriteStartObject();
            writer.WriteNumber("shard", hole.Shard);
            writer.WriteNumber("first", hole.First.Value);
            writer.WriteNumber("last", hole.Last.Value);
            if (hole.Gap?.Reason is { } reason) writer.WriteString("reason", reason);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
    }

    /// <summary>Writes nothing if the shards have no common restore point.</summary>
    public static void WriteRange(Utf8JsonWriter writer, RestoreRange? range)
    {
        if (range is not { IsEmpty: false } possible) return;
        writer.WriteNumber("from", possible.From);
        writer.WriteNumber("through", possible.Through);
        writer.WriteString("fromMoment", RestorePlanner.Moment(possible.From));
        writer.WriteString("throughMoment", RestorePlanner.Moment(possible.Through));
    }
}
