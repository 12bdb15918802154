using System.Text.Json;

namespace Cluster.Server.Settings;

/// <summary>A move of the archive that is not finished. It is stored as the detail of a reminder (docs/formats/shared-config.md).</summary>
/// <param name="From">The URL that it leaves, as the cluster stores one.</param>
/// <param name="HoldsLog">No slot `archive` advances, so each leader can continue the archive in either store.</param>
internal sealed record ArchiveMove(string From, string To, bool HoldsLog)
{
    public const string Topic = "archive-move";

    public static ArchiveMove Parse(string detail) => JsonSerializer.Deserialize<ArchiveMove>(detail, JsonSerializerOptions.Web)!;

    public string ToDetail() => JsonSerializer.Serialize(this, JsonSerializerOptions.Web);
}
