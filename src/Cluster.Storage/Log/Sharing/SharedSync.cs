using System.Buffers;
using System.Runtime.InteropServices;
using Cluster.Storage.Log.Writing;
using Cluster.Storage.Threading;

namespace Cluster.Storage.Log.Sharing;

/// <summary>
/// One sync for all logs of a lane's round. In the write steps, each log adds a copy of what it wrote. The first sync step then writes and
/// syncs those copies in one file, and the logs <i>owe</i> their own syncs. They pay about a second later, one at a time.
/// Whatever is not covered here, the log syncs itself. Lane only.
/// Invariants:
/// I1 A log's entries continue each other, from a point up to which its segment is synced.
/// I2 A round is written only after the one before it was synced, and nothing is written to a file after a failure.
/// I3 The debtors are in the order of their oldest unpaid entries. No file from the first debtor's on is given up.
/// </summary>
internal sealed class SharedSync(SharedWal wal, StorageEnvironment environment, IStorageLane lane) : IStorageParticipant, IDisposable
{
    /// <summary>Writing more than this twice costs more than a sync.</summary>
    private const int EntryBytesMax = 128 << 10;

    private const int RoundBytesMax = 1 << 20;

    private static readonly TimeSpan DebtAge = TimeSpan.FromSeconds(1);

    /// <summary>Bounds the lane's time for payments however many shards it has, as long as files are left.</summary>
    private static readonly TimeSpan PaymentGap = TimeSpan.FromMilliseconds(50);

    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromSeconds(10);

    private readonly ArrayBufferWriter<byte> _round = new();
    private readonly List<Member> _members = [];
    private readonly LinkedList<Member> _debtors = [];
    private readonly Queue<SharedFile> _used = [];
    private readonly Stack<SharedFile> _spare = [];
    private SharedFile? _current;
    private bool _isCurrentKept;
    private bool _isArmed;
    private long? _failedAt;

    /// <summary>A log's part in the shared sync.</summary>
    internal sealed class Member(LogWriter log, int shard, ulong ticket)
    {
        public LogWriter Log => log;

        public int Shard => shard;

        public ulong Ticket => ticket;

        /// <summary>The last record of its entry in the round that is not yet synced; None without one.</summary>
        public Lsn Offered { get; set; }

        /// <summary>The last record of its synced entries; None if it owes nothing.</summary>
        public Lsn Covered { get; set; }

        public SharedFile? OwesFrom { get; set; }

        public long OwesSince { get; set; }

        public LinkedListNode<Member> Node => field ??= new(this);
    }

    /// <summary>The caller has made all earlier records durable (I1).</summary>
    public unsafe void Offer(Member member, ulong segmentId, long offset, ReadOnlySpan<IoRange> ranges, Lsn last)
    {
        long length = 0;
        foreach (var range in ranges)
            length += range.Length;
        if (length > EntryBytesMax || _round.WrittenCount + length > RoundBytesMax || !Accepts())
            return;
        if (_round.WrittenCount == 0)
            Take(SharedFormat.RoundHeaderBytes);
        SharedFormat.WriteEntryHeader(Take(SharedFormat.EntryHeaderBytes), member.Shard, member.Ticket, segmentId, offset, (int)length);
        foreach (var range in ranges)
            _round.Write(new ReadOnlySpan<byte>((void*)range.Address, range.Length));
        member.Offered = last;
        _members.Add(member);
    }

    /// <summary>Syncs the round, unless an earlier call has. A log that is alone and owes nothing is left to sync itself.</summary>
    public void Sync()
    {
        if (_members.Count == 0)
            return;
        if (_used.Count > Math.Max(1, wal.FilesMax / 2))
            Collect(TimeSpan.Zero);
        var isAlone = _members.Count < wal.LogsMin && _members[0].OwesFrom is null;
        var failure = isAlone ? null : TryAppend();
        foreach (var member in _members)
        {
            (var offered, member.Offered) = (member.Offered, Lsn.None);
            if (isAlone || offered.IsNone)
                continue;
            if (failure is null)
                Cover(member, offered);
            else if (failure.Operation is StorageFailedException.SyncOperation or StorageFailedException.SyncFolderOperation)
                member.Log.Poison(failure); // S3
        }

        _members.Clear();
        _round.ResetWrittenCount();
    }

    /// <summary>The log has synced its segment.</summary>
    public void Paid(Member member)
    {
        member.Offered = member.Covered = Lsn.None;
        if (member.OwesFrom is null)
            return;
        member.OwesFrom = null;
        _debtors.Remove(member.Node);
        GiveUpFiles();
    }

    /// <summary>The log has failed or is closed, and cannot pay. Its next opening needs the files.</summary>
    public void Leave(Member member)
    {
        foreach (var file in _used.SkipWhile(file => file != member.OwesFrom))
        {
            wal.Keep(file.Path, member.Shard);
            _isCurrentKept = true;
        }

        Paid(member);
    }

    public void WriteStep()
    {
    }

    /// <summary>The timer, which runs only while there are debtors.</summary>
    public void SyncStep()
    {
        _isArmed = false;
        Collect(DebtAge);
        Arm();
    }

    public void Dispose()
    {
        while (_debtors.First is { } debtor)
            Leave(debtor.Value);
        _current?.Dispose();
        _current = null;
        GiveUpFiles();
        while (_spare.TryPop(out var file))
            wal.Delete(file.Path);
    }

    private bool Accepts() =>
        _used.Count <= wal.FilesMax && environment.Space?.Shortage is null
        && (_failedAt is not { } failed || environment.Time.GetElapsedTime(failed) >= PauseAfterFailure);

    private Span<byte> Take(int bytes)
    {
        var span = _round.GetSpan(bytes)[..bytes];
        _round.Advance(bytes);
        return span;
    }

    private StorageFailedException? TryAppend()
    {
        try
        {
            if (_current is null || _current.End >= wal.FileBytes || _isCurrentKept)
                BeginFile();
            _current!.Append(MemoryMarshal.AsMemory(_round.WrittenMemory).Span, wal.FileBytes);
            return null;
        }
        catch (StorageFailedException error)
        {
            _failedAt = environment.Time.GetTimestamp();
            _current?.HasFailed = true;
            _current?.Dispose();
            _current = null;
            GiveUpFiles();
            environment.Events.SharedWalFailed(error);
            return error;
        }
    }

    private void BeginFile()
    {
        _current?.Finish();
        _current?.Dispose();
        (_current, _isCurrentKept) = (null, false);
        GiveUpFiles();
        _current = _spare.TryPop(out var spare) ? spare : wal.NewFile();
        _used.Enqueue(_current);
        _current.Begin();
    }

    private void Cover(Member member, Lsn through)
    {
        member.Covered = through;
        if (member.OwesFrom is not null)
            return;
        (member.OwesFrom, member.OwesSince) = (_current, environment.Time.GetTimestamp());
        _debtors.AddLast(member.Node);
        Arm();
    }

    private void Collect(TimeSpan age)
    {
        if (_debtors.First?.Value is not { } oldest || AgeOf(oldest) < age)
            return;
        environment.CrashPoints.Reached("shared.paying");
        oldest.Log.Pay();
        environment.CrashPoints.Reached("shared.paid");
    }

    private TimeSpan AgeOf(Member debtor) => environment.Time.GetElapsedTime(debtor.OwesSince);

    private void Arm()
    {
        if (_isArmed || _debtors.First?.Value is not { } oldest)
            return;
        var left = DebtAge - AgeOf(oldest);
        _isArmed = true;
        lane.ScheduleAfter(this, left > PaymentGap ? left : PaymentGap);
    }

    private void GiveUpFiles()
    {
        while (_used.TryPeek(out var file) && file != _current && file != _debtors.First?.Value.OwesFrom) // I3
        {
            _used.Dequeue();
            if (wal.TakesOver(file.Path))
                continue;
            if (file.HasFailed)
                wal.Delete(file.Path);
            else
                _spare.Push(file);
        }
    }
}
