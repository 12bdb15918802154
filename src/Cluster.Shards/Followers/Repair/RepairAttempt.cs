using Cluster.Commands.SortedSets;
using Cluster.Shards.Replica;
using Cluster.Storage.Integrity;
using Cluster.Storage.Integrity.Checks;
using Cluster.Storage.Integrity.Mending;

namespace Cluster.Shards.Followers.Repair;

/// <summary>
/// One attempt to repair a damaged range. It tries this replica's own means, the other replicas' copies of the range, their live values,
/// and last the archive. It tries again with every answer, so a dead replica delays only a repair that the others cannot make.
/// </summary>
/// <param name="failures">Of earlier attempts. Each doubles the patience, so that an answer gets through a slow link in the end.</param>
internal sealed class RepairAttempt(
    DamagedRange range, int failures, FileRepair files, Guid[] peers, RepairWork work, Action<Guid, IShardMessage> send,
    Func<SortedSet<Lsn>?, TimeSpan, Task<RepairAnswer>>? askArchive)
{
    private const long PatienceMicros = 2_000_000;
    private const int ArchivePatienceSeconds = 10;
    private const int DoublingsMax = 6;

    /// <summary>A query is sent this often before its replica is given up.</summary>
    private const int Sendings = 4;

    private readonly long _resendMicros = ((PatienceMicros << Math.Min(failures, DoublingsMax)) + range.Bytes) / Sendings;
    private readonly List<(Guid Peer, RepairQuery Query)> _asked = [];
    private readonly List<RepairAnswer> _answers = [];
    private int _sendings;
    private long _resendAt;
    private int _triedWith = -1;
    private int _salvagedWith;
    private bool _hasAskedForValues;
    private bool _hasSalvaged;
    private bool _isWorking;
    private Task<RepairAnswer>? _download;
    private RepairAnswer? _archived;

    /// <summary>Downloads cost money, so ever fewer of the attempts make one.</summary>
    private bool _wantsArchive = askArchive is not null && range.Extent.Kind != ExtentKind.Frame && (failures == 0 || int.IsPow2(failures));

    public DamagedRange Range => range;

    /// <summary>Some replica has not answered.</summary>
    public bool HasTimedOut => _asked.Count > 0;

    /// <summary>Records that an older build has are not lost, although they can be borrowed only after its upgrade.</summary>
    public bool AwaitsUpgrade { get; private set; }

    public string? ArchiveFailure { get; private set; }

    /// <summary>Whether a replica's log begins within the range, and it has not said with which digest (S31).</summary>
    private static bool LacksStart(RepairAnswer answer) => answer.Query.Kind == RepairQueryKind.Records && !answer.Copies.IsEmpty
        && Copy.ReadAll(answer.Copies).All(copy => copy.IsVerified && copy.Lsn > answer.Query.First);

    public void Receive(Guid from, RepairAnswer answer)
    {
        if (_asked.Remove((from, answer.Query))) _answers.Add(answer);
    }

    /// <summary>Returns false once the attempt has ended.</summary>
    /// <param name="commit">This replica's commit LSN.</param>
    public bool Continue(Lsn commit, long now)
    {
        if (_isWorking || range.IsOver) return _isWorking;
        int copies = _answers.Count(static answer => answer.Query.Kind != RepairQueryKind.LiveValues);
        if (copies > _triedWith)
        {
            if (TryRun(Mend)) _triedWith = copies;
            return true;
        }

        if (_sendings == 0) Ask(FileRepair.QueryFor(range), now);
        if (files is StoreRepair && !_hasAskedForValues && (_asked.Count == 0 || (copies > 0 && now >= _resendAt)))
        {
            _hasAskedForValues = true;
            Ask(StoreRepair.LiveQueryFor(range, failures), now);
        }

        if (now >= _resendAt && _sendings++ < Sendings) Send(now);

        // Live values count once this replica has committed as much as their sender.
        int early = _answers.Count(answer => answer.CommitAfter > commit), usable = _answers.Count - copies - early;
        bool goesOn = _asked.Count + early > 0 && _sendings <= Sendings;
        if (files is not StoreRepair store || (usable == _salvagedWith && (goesOn || _hasSalvaged))) return goesOn || AwaitsArchive();
        if (TryRun(answers => store.Salvage(range, answers))) (_salvagedWith, _hasSalvaged) = (usable, true);
        return true;
    }

    private void Mend(RepairAnswer[] answers)
    {
        files.Mend(range, answers);
        AwaitsUpgrade = answers.Any(answer => !ReferenceEquals(answer, _archived) && LacksStart(answer));
    }

    private bool AwaitsArchive()
    {
        if (_wantsArchive)
        {
            var patience = TimeSpan.FromSeconds(ArchivePatienceSeconds << Math.Min(failures, DoublingsMax));
            _wantsArchive = !TryRun(_ => _download = askArchive!(FileRepair.Lacking(range), patience));
            return true;
        }

        if (_download is not { IsCompleted: true } done) return _download is not null;
        _download = null;
        if (done.IsCompletedSuccessfully) _answers.Add(_archived = done.Result);
        else ArchiveFailure = done.Exception?.GetBaseException().Message ?? "it has not answered in time";
        return true;
    }

    private bool TryRun(Action<RepairAnswer[]> step)
    {
        RepairAnswer[] answers = [.. _answers];
        return _isWorking = work.TryRun(() => step(answers), () => _isWorking = false);
    }

    private void Ask(RepairQuery query, long now)
    {
        _asked.AddRange(peers.Select(peer => (peer, query)));
        _sendings++;
        Send(now);
    }

    private void Send(long now)
    {
        _resendAt = now + _resendMicros;
        foreach (var (peer, query) in _asked) send(peer, new RepairRequest(query));
    }
}
