using Akka.Actor;
using Akka.Persistence.Journal;

namespace Akka.Persistence.Replicated.Events;

/// <summary>An event as the journal keeps it (docs/formats/journal.md).</summary>
internal readonly record struct StoredEvent(long Time, string[] Tags, long Timestamp, string Writer, string Manifest, Entry Payload)
{
    private const int GuidBytes = 16;

    /// <summary>It only uses up its sequence number, as a rejected event does.</summary>
    public bool IsGap => Payload.Rest.IsEmpty;

    public static StoredEvent Read(Entry entry)
    {
        long time = entry.TakeNumber();
        string[] tags = entry.TakeNumber() is > 0 and var count ? new string[count] : [];
        for (int i = 0; i < tags.Length; i++) tags[i] = entry.TakeText();
        return ReadBody(time, tags, entry);
    }

    public static StoredEvent ReadBody(long time, string[] tags, Entry entry)
    {
        long timestamp = entry.TakeNumber();
        string writer = entry.TakeNumber() == 1 ? new Guid(entry.Take(GuidBytes).Span).ToString() : entry.TakeText();
        return new StoredEvent(time, tags, timestamp, writer, entry.TakeText(), entry);
    }

    /// <summary>Adds the event's arguments of JOURNAL.APPEND. Without a codec it becomes a gap.</summary>
    public static void Write(Request to, IPersistentRepresentation @event, PayloadCodec? codec)
    {
        var tagged = codec is null ? null : @event.Payload as Tagged?;
        to.Add(@event.SequenceNr).Add(tagged?.Tags?.Count ?? 0);
        foreach (string tag in tagged?.Tags ?? Enumerable.Empty<string>()) to.Add(SeriesNames.Checked(tag));
        var bytes = new MemoryStream();
        using var body = new BinaryWriter(bytes);
        long timestamp = @event.Timestamp > 0 ? @event.Timestamp : DateTime.UtcNow.Ticks;
        BeginBody(body, timestamp, @event.WriterGuid ?? "", codec is null ? "" : @event.Manifest ?? "");
        codec?.Write(body, tagged is { } wrapper ? wrapper.Payload : @event.Payload);
        to.Add(bytes.GetBuffer().AsSpan(0, (int)bytes.Length));
    }

    public static void BeginBody(BinaryWriter body, long timestamp, string writer, string manifest)
    {
        body.Write7BitEncodedInt64(timestamp);
        bool isGuid = Guid.TryParseExact(writer, "D", out var guid) && guid.ToString() == writer;
        body.Write(isGuid);
        if (isGuid) body.Write(guid.ToByteArray());
        else body.Write(writer);
        body.Write(manifest);
    }

    public Persistent Represent(string id, long number, PayloadCodec codec) =>
        new(codec.Read(Payload), number, id, Manifest, isDeleted: false, ActorRefs.NoSender, Writer, Timestamp);
}
