using System.Collections.Immutable;
using Cluster.Platform.Checksums;
using Cluster.Shards.Resharding;
using Cluster.Storage.Keys;
using Cluster.Storage.Keys.Operations;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Time;

namespace Cluster.Simulation.Checks;

/// <summary>A put or, without a value, a delete.</summary>
internal sealed record SeenChange(int Key, byte[]? Value, long ExpiresAt, byte Tag);

/// <summary>A put or, without a value, a delete of a page.</summary>
internal sealed record SeenPage(PageOwner Owner, uint Number, byte[]? Value, long ExpiresAt)
{
    public bool IsMarker => Number == uint.MaxValue;
}

/// <summary>A change outside space 0. Its key has a negative number.</summary>
internal sealed record SeenNumberedKey(int Space, char Name, int Database, SeenChange Change)
{
    public static SeenNumberedKey Of(in KeyOperationView operation, byte[]? value) => new(
        SpaceKeys.SpaceOf(operation.Key), (char)operation.Key[^1], operation.Database,
        new SeenChange(-BitConverter.ToUInt16(operation.Key[^2..]), value, operation.ExpiresAt, operation.Tag));
}

/// <summary>A record that some leader has appended. There is one instance per record, so references can be compared.</summary>
internal sealed class SeenRecord
{
    /// <summary>The start of every log, at LSN 0.</summary>
    public SeenRecord(Configuration first) => (Configuration, Previous, Spaces) = (first, this, [.. Enumerable.Range(0, 16)]);

    public SeenRecord(SeenRecord previous, in RecordView record, long now)
    {
        (Previous, Lsn, Term, Kind, Timestamp, AppendedAt) = (previous, record.Lsn, record.Term, record.Kind, record.Timestamp, now);
        Digest = XxHash64.Compute(record.Bytes, previous.Digest);
        Configuration = Kind == RecordKind.Configuration ? ConfigurationCodec.Read(Lsn, record.Payload) : previous.Configuration;
        if (record.HasStamp)
            (Stamp, SessionOpening) = (new SessionStamp(record.Stamp.Id, record.Stamp.Sequence), record.Stamp.Opening);
        if (Kind != RecordKind.Keys)
            Payload = record.Payload.ToArray();
        else
            Operations = record.Payload.ToArray();
        var rest = Operations.AsSpan();
        for (; KeyOperationView.TryParse(rest, out var operation); rest = rest[operation.Length..])
        {
            if (operation.Key.SequenceEqual(CopyPositions.Key))
                continue;
            byte[]? value = operation.Kind == KeyOperationKind.Put ? operation.Value.ToArray() : null;
            if (operation.Key.SequenceEqual(MoveMark.Key))
                Mark = MoveMark.Read(operation.Value);
            else if (DatabaseEntry.Of(operation.Key, operation.Value) is { } entry)
                Entries.Add(entry);
            else if (SpaceKeys.HasHeader(operation.Key))
                Numbered.Add(SeenNumberedKey.Of(operation, value));
            else if (PageKey.Is(operation.Key))
                Pages.Add(new(PageOwner.Read(operation.Key[8..]), BitConverter.ToUInt32(operation.Key[^4..]), value, operation.ExpiresAt));
            else
                Changes.Add(new SeenChange(BitConverter.ToInt32(operation.Key), value, operation.ExpiresAt, operation.Tag));
        }

        Spaces = Entries.Aggregate(Kind == RecordKind.FlushKeys ? [.. Enumerable.Range(0, 16)] : previous.Spaces,
            static (spaces, entry) => spaces.SetItem(entry.Database, entry.Space));
        ExpiryOffset = Kind == RecordKind.Clock
            ? ClockRecord.Of(new ControlRecord(Kind, Lsn, Term, Timestamp, Payload)).ExpiryOffset
            : previous.ExpiryOffset;
    }

    public SeenRecord Previous { get; }

    public Lsn Lsn { get; }

    public Term Term { get; }

    public RecordKind Kind { get; }

    public long Timestamp { get; }

    /// <summary>Converts the timestamp to cluster time.</summary>
    public long ExpiryOffset { get; }

    /// <summary>Virtual time.</summary>
    public long AppendedAt { get; }

    /// <summary>Virtual time. 0 until the record is committed.</summary>
    public long CommittedAt { get; set; }

    /// <summary>Known once the record is committed.</summary>
    public bool IsEviction { get; set; }

    /// <summary>Of the log through this record.</summary>
    public ulong Digest { get; }

    /// <summary>The newest configuration in the log through this record.</summary>
    public Configuration Configuration { get; }

    /// <summary>Only the first record of a session has its id. Later ones refer to that record by <see cref="SessionOpening"/>.</summary>
    public SessionStamp? Stamp { get; }

    public Lsn SessionOpening { get; }

    public List<SeenChange> Changes { get; } = [];

    /// <summary>The only change. The simulated clients change several keys in one record only if those are collections.</summary>
    public SeenChange? Change => Changes is [var only] ? only : null;

    /// <summary>The other changes of its record are a part of a move's copy.</summary>
    public MoveMark? Mark { get; }

    /// <summary>The payload of a record that changes keys.</summary>
    public byte[] Operations { get; } = [];

    public List<SeenNumberedKey> Numbered { get; } = [];

    public List<DatabaseEntry> Entries { get; } = [];

    /// <summary>The space of each database after this record.</summary>
    public ImmutableArray<int> Spaces { get; }

    public List<SeenPage> Pages { get; } = [];

    /// <summary>Empty for a record that changes a key.</summary>
    public byte[] Payload { get; } = [];

    /// <summary>A bit for each node on which the record has been durable at some time.</summary>
    public int EverDurableOn { get; set; }

    /// <summary>Also within a part of a copy.</summary>
    public SeenChange? ChangeOf(int key) => Changes.FindLast(change => change.Key == key);
}
