using System.Buffers;
using System.Text;
using System.Text.Json;
using Cluster.Actors.Slots.Changes;
using Cluster.Server.Api.Slots;
using Cluster.Server.Http.Serving;
using Cluster.Storage;

namespace Cluster.Server.Api.Feeds;

/// <summary>A line of a change feed as its reader sees it: a change that <see cref="ChangeJson"/> wrote, a position, or an error.</summary>
internal sealed record ChangeLine(
    int Shard = 0, long Lsn = 0, long Term = 0, long Time = 0, ChangeKind? Op = null, string? Key = null, byte[]? KeyBase64 = null,
    string? Type = null, string? Value = null, byte[]? ValueBase64 = null, int ValueBytes = 0, long ExpiresAt = 0, int? Db = null,
    int? OtherDb = null, bool More = false, long? UpTo = null, string? Error = null, bool? Transient = null, int[]? Children = null)
{
    private static readonly Dictionary<string, KeyType> Types = Enum.GetValues<KeyType>().ToDictionary(KeyTags.NameOf);

    /// <exception cref="JsonException">It is no such line.</exception>
    public static ChangeLine Parse(ReadOnlySequence<byte> line)
    {
        var json = new Utf8JsonReader(line);
        return JsonSerializer.Deserialize<ChangeLine>(ref json, ApiJson.Compact) ?? throw new JsonException("the line is null");
    }

    public Change ToChange() => new(
        Shard, new Lsn(Lsn), new Term(Term), Time, Op!.Value, KeyBase64 ?? Encoding.UTF8.GetBytes(Key ?? ""),
        ValueBase64 ?? Encoding.UTF8.GetBytes(Value ?? ""), ExpiresAt, EndsRecord: !More, Type is null ? KeyType.String : Types[Type])
    {
        Database = Db,
        OtherDatabase = OtherDb,
        OmittedBytes = ValueBytes,
    };
}
