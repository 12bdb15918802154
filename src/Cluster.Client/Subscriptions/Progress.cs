using System.Text.Json;
using ClusterConnections;

namespace Cluster.Client.Subscriptions;

/// <summary>How far a subscription is, as its target stores it (docs/formats/subscription.md).</summary>
/// <param name="Source">Describes what the subscription follows.</param>
/// <param name="Cursor">Null until the copy is complete.</param>
/// <param name="Done">The changes after the cursor that are applied too.</param>
internal sealed record Progress(string Source, string? Cursor = null, int Done = 0)
{
    /// <summary>The table or collection. It is also the bucket of the subscriptions without a target.</summary>
    public const string Place = ReservedNames.Prefix + "subscriptions";

    private const int Version = 1;

    /// <exception cref="InvalidDataException">It is damaged, or of a later version.</exception>
    public static Progress Parse(string text)
    {
        const string Problem = "The stored progress is damaged, or needs a newer Cluster.Client. RebuildAsync replaces it.";
        try
        {
            return JsonSerializer.Deserialize<Stored>(text, JsonSerializerOptions.Web) is { Version: Version, Source: { } source } stored
                ? new(source, stored.Cursor, stored.Done)
                : throw new InvalidDataException(Problem);
        }
        catch (JsonException cause)
        {
            throw new InvalidDataException(Problem, cause);
        }
    }

    /// <summary>No two calls return the same text. So a comparison with it shows whether anyone has written since.</summary>
    public string ToNewText() =>
        JsonSerializer.Serialize(new Stored(Version, Source, Cursor, Done, Guid.NewGuid()), JsonSerializerOptions.Web);

    private sealed record Stored(int Version, string? Source, string? Cursor, int Done, Guid Stamp);
}
