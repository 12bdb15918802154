using System.Text.Json;
using Cluster.Storage.Archive.Restore;
using Cluster.Storage.Archive.Verify;

namespace Cluster.Node.Http;

/// <summary>
/// Restore plans and results as JSON, for HTTP and the command line. Times are µs since 1970. Shard −1 is the meta shard.
/// </summary>
internal static class RestorePlanJson
{
    public static void Write(Utf8JsonWriter writer, RestoreRequest request, RestorePlan plan, IReadOnlyList<ArchiveFinding> damage)
    {
        writer.WriteString("request", request.ToString());
        writer.WriteBoolean("possible", plan.IsPossible);
        RestorePointsJson.WriteRange(writer, plan.Possible);
        writer.WriteNumber("bytes", plan.StoredBytes);
        writer.WriteNumber("plainBytes", plan.PlainBytes);
        writer.WriteStartArray("shards");
        foreach (var shard in plan.Shards)
        {
            writer.WriteStartObject();
            writer.WriteNumber("shard", shard.Shard);
            if (shard.Through is { } last) writer.WriteNumber("lsn", last.Value);
            if (shard.ThroughTime is { } time) writer.WriteNumber("time", time);
            if (shard.Start.Start is { } snapshot) writer.WriteString("snapshot", snapshot.Name);
            writer.WriteNumber("objects", shard.Steps.Count);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
        writer.WriteStartArray("problems");
        foreach (var problem in plan.Problems) writer.WriteStringValue(problem.Text);
        writer.WriteEndArray();
        WriteFindings(writer, "lacking", [.. plan.Lacking, .. plan.Approximations]);
        WriteFindings(writer, "damage", damage);
    }

    public static void Write(Utf8JsonWriter writer, RestoreRequest request, RestoreReport report)
    {
        writer.WriteString("request", request.ToString());
        writer.WriteString("cluster", report.Cluster.Cluster);
        writer.WriteString("node", report.Cluster.Node);
        writer.WriteNumber("bytes", report.StoredBytes);
        writer.WriteStartArray("shards");
        foreach (var shard in report.Shards)
        {
            writer.WriteStartObject();
            writer.WriteNumber("shard", shard.Shard);
            writer.WriteNumber("lsn", shard.Last.Value);
            writer.WriteEndObject();
        }

        writer.WriteEndArray();
        WriteFindings(writer, "lacking", report.Lacking);
        WriteFindings(writer, "damage", report.Damage);
    }

    private static void WriteFindings(Utf8JsonWriter writer, string name, IReadOnlyList<ArchiveFinding> findings)
    {
        writer.WriteStartArray(name);
        foreach (var finding in findings) writer.WriteStringValue($"{finding.Name}: {finding.Text}");
        writer.WriteEndArray();
    }
}
