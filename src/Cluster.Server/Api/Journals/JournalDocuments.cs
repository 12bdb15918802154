using Cluster.Commands.Journals;
using Cluster.Commands.Protocol;
using Cluster.Server.Api.ConsoleRoutes;

namespace Cluster.Server.Api.Journals;

internal sealed record JournalsDocument(JournalsDocument.JournalRow[] Journals)
{
    /// <param name="State">open, migrating or dropping.</param>
    /// <param name="MayDrop">The caller's rules allow that.</param>
    public sealed record JournalRow(string Name, string State, bool? MayDrop = null);
}

/// <param name="Next">The cursor of the next page, or null. A page may be empty although more follow.</param>
internal sealed record JournalIdsDocument(JournalIdsDocument.IdRow[] Ids, string? Next)
{
    /// <param name="Snapshot">The sequence number of the latest one.</param>
    public sealed record IdRow(string Id, long Highest, long? Snapshot);
}

/// <param name="Next">The first sequence number of the next page, or null.</param>
internal sealed record JournalEventsDocument(JournalEvent[] Events, long Highest, long? Next);

/// <summary>An event as it is stored (docs/formats/journal.md). Its texts are <see cref="ByteText"/>.</summary>
/// <param name="Offset">As text, because a double would round it.</param>
/// <param name="Omitted">The bytes that were left out at the payload's end.</param>
internal sealed record JournalEvent(
    long Number, string Offset, DateTime Time, string[] Tags, int Serializer, string Manifest, string AdapterManifest, string Payload,
    int Omitted)
{
    private const int GuidBytes = 16;

    /// <summary>Null for the gap of a rejected event.</summary>
    public static JournalEvent? Read(int partition, long number, byte[] value)
    {
        int at = 0;
        long offset = 256 * TakeNumber() + partition;
        string[] tags = [.. Enumerable.Range(0, (int)TakeNumber()).Select(_ => TakeText())];
        var time = new DateTime(Math.Clamp(TakeNumber(), 0, DateTime.MaxValue.Ticks), DateTimeKind.Utc);
        if (TakeNumber() == 1) at += GuidBytes;
        else TakeText();
        string adapter = TakeText();
        if (at == value.Length) return null;
        var (_, serializer, manifest) = (TakeNumber(), (int)TakeNumber(), TakeText());
        var shown = value.AsSpan(at, Math.Min(value.Length - at, ReplyReader.StringBytesMax));
        return new(number, $"{offset}", time, tags, serializer, manifest, adapter, ByteText.Of(shown), value.Length - at - shown.Length);

        long TakeNumber() => Varint.Read(value, ref at);

        string TakeText() => ByteText.Of(JournalFields.ReadSized(value, ref at));
    }
}
