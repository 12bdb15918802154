using System.Text.Json.Nodes;
using Cluster.Storage.Keys;

namespace Cluster.Archive.Layout;

/// <summary>An <see cref="ArchiveObject"/> as its side object or gap stores it (docs/formats/archive.md).</summary>
internal sealed record StoredSide : SealedDocument
{
    public required string Kind { get; init; }
    public required string Object { get; init; }
    public required Guid Cluster { get; init; }
    public required long Generation { get; init; }
    public required Guid Node { get; init; }
    public required long CreatedAt { get; init; }
    public required bool Lz4 { get; init; }
    public required bool Age { get; init; }
    public required long PlainBytes { get; init; }
    public string? Recipients { get; init; }
    public string? Reason { get; init; }
    public required StoredFile[] Files { get; init; }
    public required StoredRange[] Ranges { get; init; }
    public byte[]? Content { get; init; }
}

internal sealed record StoredFile
{
    public required string Name { get; init; }
    public required long Bytes { get; init; }
    public required string Sha256 { get; init; }
    public string? PlainSha256 { get; init; }

    public static StoredFile Of(ArchiveFile file) =>
        new() { Name = file.Name, Bytes = file.Bytes, Sha256 = file.Sha256, PlainSha256 = file.PlainSha256 };

    public ArchiveFile ToFile() => new(Name, Bytes, Sha256) { PlainSha256 = PlainSha256 };
}

internal sealed record StoredRange
{
    public required int Shard { get; init; }
    public required long First { get; init; }
    public required long Last { get; init; }
    public required long FirstTime { get; init; }
    public required long LastTime { get; init; }
    public bool? Steady { get; init; }
    public Jump[]? Jumps { get; init; }
    public long[][]? ExpiryOffsets { get; init; }
    public PhaseMark[]? Phases { get; init; }
    public required long Offset { get; init; }
    public required long Bytes { get; init; }
    public ushort? Branch { get; init; }
    public required long TermBefore { get; init; }
    public required long[][] Terms { get; init; }
    public required JsonArray[] Digests { get; init; }

    public static StoredRange Of(ArchiveRange range) => new()
    {
        Shard = range.Shard,
        First = range.First.Value,
        Last = range.Last.Value,
        FirstTime = range.FirstTime,
        LastTime = range.LastTime,
        Steady = range.IsSteady ? true : null,
        Jumps = range.Jumps?.Select(static jump => new Jump(jump.Lsn.Value, jump.Before, jump.After)).ToArray(),
        ExpiryOffsets = range.ExpiryOffsets.Count == 0
            ? null
            : [.. range.ExpiryOffsets.Select(static change => new[] { change.Lsn.Value, change.Offset })],
        Phases = range.Phases.Count == 0
            ? null
            : [.. range.Phases.Select(static mark => new PhaseMark(mark.Lsn.Value, mark.Time, (byte)mark.Phase, mark.Move))],
        Offset = range.Offset,
        Bytes = range.Bytes,
        Branch = range.Branch > 0 ? checked((ushort)range.Branch) : null,
        TermBefore = range.TermBefore.Value,
        Terms = [.. range.Terms.Select(static start => new[] { start.Term.Value, start.First.Value })],
        Digests = [.. range.Marks.Select(static mark => new JsonArray(mark.Lsn.Value, StoredJson.TextOf(mark.Digest)))],
    };

    public ArchiveRange ToRange() => new()
    {
        Shard = Shard,
        First = new Lsn(First),
        Last = new Lsn(Last),
        FirstTime = FirstTime,
        LastTime = LastTime,
        IsSteady = Steady ?? false,
        Jumps = Jumps?.Select(StoredJson.Present).Select(static jump => new TimeJump(new Lsn(jump.Lsn), jump.Before, jump.After)).ToList(),
        ExpiryOffsets = [.. (ExpiryOffsets ?? []).Select(ToOffsetChange)],
        Phases = [.. (Phases ?? []).Select(StoredJson.Present).Select(ToPhase)],
        Offset = Offset,
        Bytes = Bytes,
        Branch = Branch ?? 0,
        TermBefore = new Term(TermBefore),
        Terms = [.. Terms.Select(ToTermStart)],
        Marks = [.. Digests.Select(ToMark)],
    };

    private static ArchivedPhase ToPhase(PhaseMark mark) => new(new Lsn(mark.Lsn), mark.Time, (MovePhase)mark.Phase, mark.Move);

    private static ExpiryOffsetChange ToOffsetChange(long[] pair) =>
        pair is [var lsn, var offset] ? new(new Lsn(lsn), offset) : throw NoPair();

    private static TermStart ToTermStart(long[] pair) =>
        pair is [var term, var first] ? new(new Term(term), new Lsn(first)) : throw NoPair();

    private static ArchiveMark ToMark(JsonArray pair) =>
        pair is [{ } lsn, { } digest] ? new(new Lsn((long)lsn), StoredJson.DigestOf(digest)) : throw NoPair();

    private static FormatException NoPair() => new("a pair must have two values");

    internal sealed record Jump(long Lsn, long Before, long After);

    internal sealed record PhaseMark(long Lsn, long Time, byte Phase, int Move);
}
