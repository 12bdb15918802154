using System.Text.Json.Serialization;

namespace Cluster.Node.Import.Source;

/// <summary>The place after one of the source's commands. A shard stores it as JSON (docs/formats/import.md).</summary>
/// <param name="Copy">The full copy that the commands continue. Empty while that is incomplete.</param>
/// <param name="History">The source's replication ID.</param>
/// <param name="Selected">The database that the source has selected there, by its own number.</param>
internal readonly record struct SourcePosition(Guid Copy, string? History, long Offset, long Selected)
{
    /// <summary>The <see cref="LeftOutKeys"/> at that place.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? LeftOut { get; init; }

    /// <summary>In a scan, the ID of the master's process.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Run { get; init; }
}
