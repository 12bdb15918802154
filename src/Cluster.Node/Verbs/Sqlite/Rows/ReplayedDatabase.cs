using System.Buffers.Binary;
using Cluster.Node.Verbs.Recovery;
using Cluster.Server.Sqlite;
using Cluster.Sqlite.Formats;
using Cluster.Storage.Sqlite;
using Microsoft.Win32.SafeHandles;

namespace Cluster.Node.Verbs.Sqlite.Rows;

/// <summary>A file that goes through the transactions of a database. It notes what two states alone cannot show.</summary>
internal sealed class ReplayedDatabase : IReplay, IDisposable
{
    /// <summary>Offsets in SQLite's file header.</summary>
    private const int FormatVersions = 18, ChangeCounter = 24, FirstTrunk = 32, SchemaCookie = 40, TextEncoding = 56;

    private const uint Utf8 = 1;

    private readonly string _path;
    private readonly SafeFileHandle _file;
    private readonly HashSet<string> _renumbered = [];
    private readonly Dictionary<string, long> _sequences = [];
    private uint _changes;

    /// <param name="path">A database file that is not open.</param>
    public ReplayedDatabase(string path)
    {
        _path = path;
        _file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        MarkChanged();
        State = new(path, isShared: true);
    }

    /// <summary>Valid until the next transaction.</summary>
    public LocalDatabase State { get; private set; }

    /// <summary>If set, it is told of each further transaction.</summary>
    public LaterWrites? Watcher { get; set; }

    /// <param name="start">A database file that is not open.</param>
    public static ReplayedDatabase CopyOf(string start, string path)
    {
        File.Copy(start, path);
        return new(path);
    }

    /// <summary>Whether VACUUM or a copy of the table has given its rows other rowids.</summary>
    public bool WasRenumbered(Table table) => _renumbered.Contains(Table.Fold(table.Name));

    /// <summary>The highest value that the table's counter of AUTOINCREMENT has had, or 0.</summary>
    public long SequenceOf(Table table)
    {
        NoteSequences();
        return _sequences.GetValueOrDefault(Table.Fold(table.Name));
    }

    public void Clear() => ChangeSchema(() => RandomAccess.SetLength(_file, 0));

    public void Apply(ArchivedEntry entry, int first, int count) =>
        SyncSteps.Split(entry.Content, entry.Steps).GetRange(first, count).ForEach(Apply);

    public void Dispose()
    {
        State.Dispose();
        _file.Dispose();
    }

    private static LtxDecoder Decode(Stream ltx)
    {
        ltx.Position = 0;
        return new(ltx);
    }

    /// <summary>The cookie is null if the transaction lacks the first page.</summary>
    private static (LtxHeader Header, uint? Cookie) Peek(Stream ltx)
    {
        using var pages = Decode(ltx);
        bool hasFirst = pages.MoveNext() && pages.PageNumber == 1;
        return (pages.Header, hasFirst ? BinaryPrimitives.ReadUInt32BigEndian(pages.Page[SchemaCookie..]) : null);
    }

    /// <param name="ltx">The LTX file of one transaction, at any position.</param>
    private void Apply(Stream ltx)
    {
        var (header, cookie) = Peek(ltx);
        bool keepsPages = header.Commit * (long)header.PageSize >= RandomAccess.GetLength(_file);
        if (!keepsPages || (cookie is not null && cookie != ReadHeader(SchemaCookie)) || RandomAccess.GetLength(_file) == 0)
        {
            ChangeSchema(() => Write(ltx, touched: null));
            return;
        }

        var touched = Watcher?.BeginTransaction();
        Write(ltx, touched);
        if (touched is null) return;
        touched.NoteFreed(ReadHeader(FirstTrunk), number => ReadPage(number, new byte[header.PageSize]));
        Watcher!.EndTransaction(touched, State, ReadHeader(TextEncoding) == Utf8);
    }

    /// <summary>A page beyond the end of the file is all zeros.</summary>
    private byte[] ReadPage(uint number, byte[] page)
    {
        int length = RandomAccess.Read(_file, page, (number - 1L) * page.Length);
        page.AsSpan(length).Clear();
        return page;
    }

    private void Write(Stream ltx, TouchedKeys? touched)
    {
        using var pages = Decode(ltx);
        int size = pages.Header.PageSize;
        long end = RandomAccess.GetLength(_file);
        byte[] old = new byte[size];
        while (pages.MoveNext())
        {
            long offset = (pages.PageNumber - 1L) * size;
            if (offset < end) touched?.NoteOld(pages.PageNumber, ReadPage(pages.PageNumber, old), pages.Page);
            touched?.NoteNew(pages.PageNumber, pages.Page);
            RandomAccess.Write(_file, pages.Page, offset);
        }

        RandomAccess.SetLength(_file, pages.Header.Commit * (long)size);
        MarkChanged();
    }

    /// <summary>Any table may come, go or move.</summary>
    private void ChangeSchema(Action write)
    {
        NoteSequences();
        var before = ReadRowidRanges();
        State.Dispose();
        write();
        State = new(_path, isShared: true);

        // Rows that are copied get the rowids from 1 on, without a gap.
        foreach (var (name, (count, highest)) in ReadRowidRanges())
        {
            if (count > 0 && count == highest && before.GetValueOrDefault(name).Highest > highest) _renumbered.Add(name);
        }

        Watcher?.CheckAll(State);
    }

    private Dictionary<string, (long Count, long Highest)> ReadRowidRanges()
    {
        var ranges = new Dictionary<string, (long, long)>();
        foreach (var table in State.Tables.Where(table => table.Rowid is not null && table.KeyedFor(State).KeyKind == KeyKind.Rowid))
        {
            var range = State.First(new($"SELECT count(*), max({SqlValues.Quote(table.Rowid!)}) FROM {SqlValues.Quote(table.Name)}"));
            if (range is [long count, long highest]) ranges.Add(Table.Fold(table.Name), (count, highest));
        }

        return ranges;
    }

    private void NoteSequences()
    {
        foreach (var (name, last) in State.ReadSequences()) _sequences[name] = Math.Max(last, _sequences.GetValueOrDefault(name));
    }

    private uint ReadHeader(int offset)
    {
        Span<byte> bytes = stackalloc byte[sizeof(uint)];
        return RandomAccess.Read(_file, bytes, offset) == bytes.Length ? BinaryPrimitives.ReadUInt32BigEndian(bytes) : 0;
    }

    /// <summary>Without a WAL, SQLite drops its cache of pages when the counter in the header has changed.</summary>
    private void MarkChanged()
    {
        Span<byte> counter = stackalloc byte[sizeof(uint)];
        BinaryPrimitives.WriteUInt32BigEndian(counter, ++_changes);
        RandomAccess.Write(_file, [1, 1], FormatVersions);
        RandomAccess.Write(_file, counter, ChangeCounter);
    }
}
