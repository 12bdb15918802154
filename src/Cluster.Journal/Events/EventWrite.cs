namespace Akka.Persistence.Replicated.Events;

/// <summary>Events of one persistence id that are stored together or not at all.</summary>
internal sealed class EventWrite(string id) : TaskCompletionSource
{
    public const int BytesMax = 16 << 20;

    private const int ArgumentsMax = 500_000;

    public string Id { get; } = SeriesNames.Checked(id);

    public Request Events { get; } = new();

    public int Count { get; private set; }

    public long First { get; private set; }

    public long Last { get; private set; }

    /// <summary>Whether it is stale unless its first number is the id's next one.</summary>
    public bool MustFollow { get; set; }

    /// <summary>Throws if an event cannot be stored. Without a codec, the events become gaps.</summary>
    public static EventWrite Of(string id, IEnumerable<IPersistentRepresentation> events, PayloadCodec? codec)
    {
        var write = new EventWrite(id);
        foreach (var @event in events)
        {
            if (@event.SequenceNr <= write.Last || @event.SequenceNr == long.MaxValue)
                throw new ArgumentException($"The sequence number {@event.SequenceNr} of '{id}' cannot follow {write.Last}.");
            write.Last = @event.SequenceNr;
            if (write.Count++ == 0) write.First = write.Last;
            StoredEvent.Write(write.Events, @event, codec);
            if (write.Events.Length > BytesMax || write.Events.Count > ArgumentsMax)
                throw new ArgumentException($"An atomic write of '{id}' has more than {BytesMax >> 20} MiB, or too many events and tags.");
        }

        return write;
    }

    /// <summary>Adds itself to the list, or its events to the list's last write.</summary>
    public void AddTo(List<EventWrite> writes)
    {
        if (writes is [.., var last] && last.Id == Id && last.Last < First && last.Events.Length + Events.Length <= Appender.CommandBytes)
        {
            last.Events.Add(Events);
            (last.Count, last.Last) = (last.Count + Count, Last);
        }
        else writes.Add(this);
    }
}
