using System.Runtime.InteropServices;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Replica;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Errors;
using Cluster.Storage.Keys.Pages;
using Cluster.Storage.Keys.Spaces;
using Cluster.Storage.Keys.Values;
using Cluster.Storage.Store;

namespace Cluster.Simulation.Checks;

/// <summary>
/// Follows one node's replica of one shard across restarts. It checks that:
/// <list type="bullet">
/// <item>the core, the store and the records that leaders appended agree;</item>
/// <item>durable records survive every restart, and the commit LSN never goes back while the replica runs;</item>
/// <item>keys, sessions and the configuration equal a replay of the log, also after a truncation or a snapshot;</item>
/// <item>records, snapshots and configuration changes are accepted only when their rules allow it.</item>
/// </list>
/// </summary>
internal sealed class ReplicaChecker(SimulatedWorld world, ShardGroup shard, SimulatedNode node)
{
    private readonly VoteChecker _votes = new(world, shard, node);

    /// <summary>The last durable record of each deleted folder. Its acknowledgements may still be in transit.</summary>
    private readonly List<(long Incarnation, SeenRecord Last)> _deleted = [];

    private readonly HashSet<(PageOwner, uint)> _seenPages = [];
    private readonly HashSet<int> _seenNumbered = [];
    private readonly SpaceKeys _keys = new();

    private SimulatedReplica? _replica;
    private long _incarnation;
    private Lsn _durable;
    private Lsn _commit;
    private Lsn _keysCheckedThrough;
    private Lsn _first;
    private Lsn _merged;
    private Lsn _installing;
    private long _pullNumber;

    /// <summary>The position of the newest pull, and the first of the pulls in a row that have named it.</summary>
    private (Term, Lsn, Term, int) _pulled;

    private long _repeatedPull;
    private long _restartedPull;
    private (Lsn Last, bool HasParts) _appending;
    private Term _ledTerm;
    private bool _isTruncating;
    private bool _wasParked;

    public RecordPath Log { get; } = new(shard.Records.Root);

    private ShardStore Store => _replica!.Local.Store;

    private ReplicaCore Core => _replica!.Core!;

    /// <summary>Whether the record is durable here, or was when its folder was deleted. Incarnation 0 matches any.</summary>
    public bool Holds(SeenRecord record, long incarnation = 0)
    {
        if (record.Lsn <= _durable && Log.Contains(record) && (incarnation == 0 || incarnation == _incarnation))
            return true;
        foreach (var (deleted, last) in _deleted)
        {
            var at = last;
            while (at.Lsn > record.Lsn)
                at = at.Previous;
            if (at == record && (incarnation == 0 || incarnation == deleted))
                return true;
        }

        return false;
    }

    public void FolderDeleted()
    {
        _deleted.Add((_incarnation, Log[_durable]));
        _durable = _installing = Lsn.None;
        Log.MoveTo(shard.Records.Root);
    }

    public void Started(SimulatedReplica replica, ReplicaStart start)
    {
        (_replica, _isTruncating, _incarnation, _first) = (replica, false, start.State.Incarnation, start.First);
        _votes.Started(start.State);
        var durable = Log[_durable];
        ReadLog();
        if (!_installing.IsNone && start.Commit >= _installing)
            world.Coverage.SnapshotsInstalled++;
        else if (!Log.Contains(durable))
            Fail($"reopens its log without record {durable.Lsn}, which was durable");
        _durable = _installing = Lsn.None;
        Follow();

        _commit = _keysCheckedThrough = start.Commit;
        if (!shard.Checker.Committed.Contains(Log[_commit]))
            Fail($"recovers commit LSN {_commit}, but that record is not committed");
        CheckConfiguration(start.Configurations[^1]);
        CheckAllKeys();
        shard.Checker.Sessions.CheckTable(replica, _commit);
    }

    public void BeforeMessage(object message)
    {
        if (message is StateSaved { Error: null } saved)
            _votes.Saved(saved.State);
        else if (message is ShardInbound { Message: ForwardRequest request } inbound && _replica?.Core is { } core)
            shard.Checker.Reads.Takes(core, node.Id, inbound.From, request.Batch);
    }

    public void BeforeEffect(in Effect effect)
    {
        Follow();
        switch (effect.Kind)
        {
            case EffectKind.PersistState:
                _votes.Saves(effect.State);
                break;
            case EffectKind.RoleChanged when effect.Role == ReplicaRole.Leader:
                _ledTerm = effect.Term;
                shard.Checker.Elected(_replica!, effect.Term);
                break;
            case EffectKind.CommitAdvanced:
                Commits(effect.Lsn);
                break;
            case EffectKind.TruncateAfter:
                (_isTruncating, _durable) = (true, Lsn.Min(_durable, effect.Lsn));
                Log.MoveTo(Log[effect.Lsn]);
                break;
            case EffectKind.AppendRecords:
                _votes.TakesRecordsOf(effect.PullAnswer.Term);
                Appends(effect.PullAnswer);
                break;
            case EffectKind.AppendConfiguration when Core.IsLeading && Core.Term == effect.Term:
                ChangesConfiguration(effect.Configuration!);
                break;
            case EffectKind.InstallSnapshot:
                _votes.TakesRecordsOf(effect.Snapshot!.Term);
                Installs(effect.Snapshot.Term, effect.Snapshot.Lsn);
                break;
            case EffectKind.Diverged:
                Fail($"diverges from its leader at {effect.Lsn}");
                break;
        }
    }

    public void Sends(Guid to, IShardMessage message)
    {
        _votes.Sends(to, message);
        if (message is Pull pull)
            Pulls(pull);
        else if (message is ForwardReply { Batch: { } batch })
            Replies(batch);
        else if (message is ForwardRequest { Batch.Owner: ClientBatch client })
            client.Forwarded();
    }

    /// <summary>The replica has evaluated the batch as leader and releases its replies.</summary>
    public void Replies(CommandBatch batch)
    {
        if (batch.IsAdministrative)
            return;
        Follow();
        var written = Lsn.None;
        long arrivedAt = node.Clock.ToVirtualTime(batch.Progress.SubmittedAt);
        for (int i = 0; i < batch.Count; i++)
        {
            if (batch.ReplyTo(i).Kind is ReplyKind.Error or ReplyKind.Deferred)
                continue;
            if (batch[i].IsWrite)
                written = Lsn.Max(written, Lsn.Max(new Lsn(batch[i].AppendedLsn), batch.Attempt.NewestRecord));

            // A retry may get the stored reply of an earlier attempt.
            bool hasFailedCondition = (batch[i].Kind, batch.ReplyTo(i).Kind) is (CommandKind.Set, ReplyKind.Nil)
                && !batch.Attempt.MayBeAppended;
            if (hasFailedCondition)
                shard.Checker.FoundKey(_replica!, BitConverter.ToInt32(batch.Key(i)), arrivedAt);
            bool hasDeletedNothing = batch[i].Kind == CommandKind.Delete && batch.ReplyTo(i).Integer == 0
                && batch is { Attempt.MayBeAppended: false, Attempt.IsExplicit: false };
            if (hasFailedCondition || hasDeletedNothing || batch[i] is { Kind: CommandKind.Get or CommandKind.Call, IsWrite: false })
                shard.Checker.Reads.Served(_replica!, _ledTerm, batch, arrivedAt);
        }

        if (written.IsNone)
            return;
        world.Coverage.SessionRepeats += WaitingBatches.HasAppended(batch) ? 0 : 1;
        shard.Checker.Acknowledged(_replica!, Log[written], batch.Policy);
    }

    public void AfterMessage(SimulatedReplica replica)
    {
        if (replica != _replica)
            return;
        Follow();
        if (replica.Core is not { } core)
        {
            _replica = null;
            if (replica.Current is ShardInbound { Message: NotAMemberMessage })
                Vacates();
            return;
        }

        _votes.HasTerm(core.Term);
        shard.Checker.Reads.CheckLease(replica);
        _incarnation = core.Incarnation;
        if (!_isTruncating)
        {
            // A leader reports the records of consecutive forwards to its core together.
            bool isInBurst = core.IsLeading && core.Last < Log.Last.Lsn && replica.HasMessages;
            if ((core.Last != Log.Last.Lsn && !isInBurst) || core.LastTerm != Log.Last.Term)
                Fail($"the core ends at {core.Last} in term {core.LastTerm}, the log at {Log.Last.Lsn} in term {Log.Last.Term}");
            CheckConfiguration(core.Configuration);
        }

        if (_keysCheckedThrough < _commit)
            CheckKeys(_keysCheckedThrough, _commit, committed: true);
        _keysCheckedThrough = _commit;
        if (Store.FirstLsn > Lsn.Max(_commit, Lsn.First))
            Fail($"has released its last committed record {_commit}, so it could not serve a snapshot");
        shard.Slots.CheckRetention(replica);
        CountCoverage(core);
    }

    /// <summary>A crash now, or the one that has happened, may bring back records that <see cref="Log"/> has dropped.</summary>
    public bool IsTruncating => _isTruncating;

    /// <summary>Catches up with what the store has appended and flushed.</summary>
    private void Follow()
    {
        if (_replica is null)
            return;
        if (_isTruncating)
        {
            if (_replica.Core?.Last != Log.Last.Lsn)
                return;
            _isTruncating = false;
            CheckAllKeys();
        }

        var store = Store;
        if (store.LastLsn != Log.Last.Lsn)
        {
            ReadLog();
            if (_replica.Core?.Role == ReplicaRole.Leader && !_replica.Process.Clocks.IsAgreed)
                Fail("appends a record before it knows cluster time");
        }

        for (var flushed = store.FlushedLsn; _durable < flushed; _durable = _durable.Next)
            Log[_durable.Next].EverDurableOn |= 1 << node.Index;
    }

    private void ReadLog()
    {
        Log.MoveTo(shard.Records.LastOf(Store, world.Loop.Now));
        if (Store.Digest != Log.Last.Digest)
            Fail($"its log through {Log.Last.Lsn} differs from that of the leader of term {Log.Last.Term}");
    }

    private void Commits(Lsn through)
    {
        if (through <= _commit)
            Fail($"commit LSN {_commit} moves to {through}");

        // R6: a leader commits older records only through a record of its own term.
        if (Core.IsLeading && Log[through].Term != Core.Term)
            Fail($"the leader of term {Core.Term} commits {through}, which is of term {Log[through].Term}");
        world.Coverage.RecordsAppliedByReaders += Core.Configuration.IsReader(node.Id) ? through - _commit : 0;
        for (; _commit < through; _commit = _commit.Next)
            shard.Checker.Commits(_replica!, Log[_commit.Next]);
    }

    private void Pulls(Pull pull)
    {
        (_pullNumber, _restartedPull) = (pull.Number, pull.Continues ? _restartedPull : pull.Number);
        var position = (pull.Term, pull.After, pull.AfterTerm, pull.PartOffset);
        if (position != _pulled || pull.Number >> 32 != _repeatedPull >> 32)
            (_pulled, _repeatedPull) = (position, pull.Number);
    }

    /// <summary>
    /// R4: records come only in the current term and at the end of the log. They answer the newest pull or one that it repeats, or are sent
    /// ahead after a pull that all later ones have continued.
    /// </summary>
    private void Appends(in PullAnswer answer)
    {
        bool isAwaited = answer.Number <= _pullNumber && (answer.IsAhead ? answer.Number > _restartedPull : answer.Number >= _repeatedPull);
        if (answer.Term != Core.Term || !isAwaited || answer.After != Log.Last.Lsn)
            Fail($"appends records after {answer.After} from an outdated pull reply of term {answer.Term}");
        _appending = (answer.Last, answer.PartOffset > 0);
    }

    /// <summary>R9: one change at a time, and only after a commit in the leader's term. R19 is for voters without a majority.</summary>
    private void ChangesConfiguration(Configuration next)
    {
        var current = Log.Last.Configuration;
        int intact = current.Voters.Count(IsIntact);
        if (next.Voters.Length == 1 && Log.Contains(shard.Checker.Committed.Last)
            && (intact < current.Majority || !current.Voters.Where(IsIntact).Any(CanBeElected)))
            return;
        if (Log.Last.Configuration.Lsn > Core.Commit)
            Fail($"changes the configuration while that of {Log.Last.Configuration.Lsn} is not committed");
        if (Log[Core.Commit].Term != Core.Term)
            Fail($"changes the configuration before its first commit in term {Core.Term}");
    }

    private bool IsIntact(Member voter) => world.NodeOf(voter.Node).SavedState(shard)?.Incarnation == voter.Incarnation;

    /// <summary>By the voters that its own log names, of which those with a newer log refuse.</summary>
    private bool CanBeElected(Member candidate)
    {
        var own = EndOf(candidate);
        return own.Configuration.Majority <= own.Configuration.Voters.Where(IsIntact).Select(EndOf)
            .Count(other => other.Term < own.Term || (other.Term == own.Term && other.Lsn <= own.Lsn));

        SeenRecord EndOf(Member voter) => shard.Replicas[world.NodeOf(voter.Node).Index].Log.Last;
    }

    /// <summary>S8: a snapshot holds only committed records and takes none back.</summary>
    private void Installs(Term term, Lsn last)
    {
        if (shard.Records.Find(term, last) is not { } record || !shard.Checker.Committed.Contains(record))
            Fail($"installs a snapshot at {last}, which is not committed");
        else if (Log.Contains(record))
            Fail($"installs a snapshot at {last}, although its log has that record and {_commit} is committed");
        _installing = last;
    }

    private void Vacates()
    {
        if (shard.CommittedConfiguration.IsVoter(node.Id, _incarnation))
            Fail("deletes its data although it is a voter");
        world.Coverage.ReplicasDeleted++;
        FolderDeleted();
    }

    private void CheckConfiguration(Configuration used)
    {
        if (used.Lsn != Log.Last.Configuration.Lsn)
            Fail($"uses the configuration of LSN {used.Lsn}, but the newest in its log is that of {Log.Last.Configuration.Lsn}");
    }

    private void CheckAllKeys()
    {
        for (int database = 0; database < DatabaseTable.Usual; database++)
        {
            if (Store.Databases.SpaceOf(database) != Log.Last.Spaces[database]
                || Store.Databases.CommittedSpaceOf(database) != Log[Store.CommitLsn].Spaces[database])
                Fail($"has another space for database {database} than its log");
        }

        var spaces = Enumerable.Range(0, SpaceKeys.Spaces);
        if (CheckKeys(Lsn.None, Store.CommitLsn, committed: true) != Store.Count
            || CheckKeys(Lsn.None, Log.Last.Lsn, committed: false) != spaces.Sum(Store.CountWithPending))
            Fail("has a key that is not in its log");
    }

    /// <summary>Compares the keys that these records change with the store. Returns how many of them exist.</summary>
    private int CheckKeys(Lsn after, Lsn through, bool committed)
    {
        int count = 0;
        Span<bool> isSeen = stackalloc bool[world.Clients.KeyCount + 2];
        _seenPages.Clear();
        _seenNumbered.Clear();
        for (var record = Log[through]; record.Lsn > after && record.Kind != RecordKind.FlushKeys; record = record.Previous)
        {
            foreach (var (owner, number, value, expiresAt) in LastFirst(record.Pages))
            {
                if (_seenPages.Add((owner, number)) && !Shows(new PageKey(owner, number).Span, value, expiresAt, 0, committed))
                    Fail($"page {number} of collection {owner} does not have the value of record {record.Lsn}");
            }

            foreach (var (space, name, _, change) in LastFirst(record.Numbered))
            {
                if (!_seenNumbered.Add(change.Key))
                    continue;
                count += change.Value is null ? 0 : 1;
                if (!Shows(_keys.Of(space, [(byte)name]), change.Value, change.ExpiresAt, change.Tag, committed))
                    Fail($"key {name} of space {space} does not have the value of record {record.Lsn}");
            }

            foreach (var (key, value, expiresAt, tag) in LastFirst(record.Changes))
            {
                // The two negative keys are those of the renaming client.
                ref bool wasSeen = ref isSeen[key < 0 ? ^(1 + (key >> 24 & 1)) : key];
                if (wasSeen)
                    continue;
                wasSeen = true;
                count += value is null ? 0 : 1;
                if (!Shows(MemoryMarshal.AsBytes<int>([key]), value, expiresAt, tag, committed))
                    Fail($"key {key} does not have the value of record {record.Lsn}");
            }
        }

        return count;
    }

    /// <summary>A part of a copy may change a key several times.</summary>
    private static List<T> LastFirst<T>(List<T> changes) => changes.Count < 2 ? changes : [.. Enumerable.Reverse(changes)];

    private bool Shows(ReadOnlySpan<byte> key, byte[]? expected, long expiresAt, byte tag, bool committed)
    {
        var found = committed ? Store.FindCommitted(key) : Store.Find(key);
        if (found.PendingLsn > Log.Last.Lsn || found.Found != expected is not null)
            return false;
        if (!found.Found)
            return true;
        Span<byte> value = stackalloc byte[found.ValueLength(key.Length)];
        try
        {
            return (found.ExpiresAt, found.Tag) == (expiresAt, tag)
                && Store.ReadFromDisk(found.Location, key, value) == ValueReadOutcome.Copied && value.SequenceEqual(expected);
        }
        catch (WalCorruptException e)
            when (world.Faults.Damage.Remains(shard, node) || world.Faults.Damage.IsBeingReplaced(node, Store, e.Path))
        {
            return true;
        }
    }

    private void CountCoverage(ReplicaCore core)
    {
        var (coverage, first, merged) = (world.Coverage, Store.FirstLsn, Store.Manifest?.MergedThrough ?? Lsn.None);
        coverage.LogsReleased += first > _first ? 1 : 0;
        if (merged > _merged && world.Faults.Damage.HasStruck && !_isTruncating && Store.CommitLsn == _commit)
            CheckAllKeys();
        coverage.Merges += merged > _merged ? 1 : 0;
        coverage.Parkings += core.Parked && !_wasParked ? 1 : 0;
        coverage.AppendsRejected += core.Last < _appending.Last ? 1 : 0;
        coverage.PartsKept += core.Last < _appending.Last && _appending.HasParts ? 1 : 0;
        (_first, _merged, _wasParked, _appending) = (first, merged, core.Parked, default);
    }

    private void Fail(string violation) => world.Fail($"shard {ShardId.TextOf(shard.Id)}, node {node.Index}: {violation}");
}
