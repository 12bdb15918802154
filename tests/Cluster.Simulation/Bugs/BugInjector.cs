using Cluster.PlantedBugs;
using Cluster.Platform.Files;
using Cluster.Replication.Rounds;
using Cluster.Shards.Batches.Forwarding;
using Cluster.Shards.Execution;
using Cluster.Shards.Execution.Reading;
using Cluster.Shards.Execution.Staging;
using Cluster.Shards.Followers.Snapshots;
using Cluster.Shards.Replica.Parking;
using Cluster.Shards.Slots;
using Cluster.Shards.Upkeep.Eviction;
using Cluster.Simulation.Clients;
using Cluster.Simulation.Nodes;
using Cluster.Simulation.World;
using Cluster.Storage.Integrity.Checks;
using Cluster.Storage.Log.Sharing;
using Cluster.Storage.Sessions;
using Cluster.Storage.Slots;

namespace Cluster.Simulation.Bugs;

/// <summary>Plants a <see cref="SeamBug"/>. The simulator calls it wherever something enters or leaves a replica.</summary>
internal sealed class BugInjector(SimulationOptions options)
{
    private readonly SeamBug _bug = options.SeamBug;
    private readonly DatabaseBugs _databases = new(options.SeamBug);
    private readonly MoveBugs _moves = new(options.SeamBug);
    private readonly Dictionary<SessionStamp, WritePolicy> _policies = [];
    private readonly Dictionary<SimulatedReplica, Effect> _installations = [];
    private readonly Dictionary<SimulatedReplica, PublishedTerm> _published = [];

    public ClockBugs Clocks { get; } = new(options.SeamBug);

    public IShardParking Wrap(IShardParking parking, NodeClock clock) => _bug switch
    {
        SeamBug.ParkedEchoCountsFromNow => new WrongContact(parking, contact => contact with { EchoedAt = clock.Now }),
        SeamBug.PromiseForgottenAtUnparking => new WrongContact(parking, static contact => contact with { HeardAt = 0 }),
        _ => parking,
    };

    public void Submitting(ClientBatch client)
    {
        _databases.Submitting(client.Batch);
        bool isLarge = client.Batch.ArgumentBytes >= DrawnSettings.LargeBatchBytes;
        if ((_bug == SeamBug.LargeWriteOvertaken && isLarge) || _bug == SeamBug.WaitingReadOvertaken)
            client.Lane = client;
    }

    public void Completing(ClientBatch client, NodeProcess process) => _moves.Completing(client, process);

    public void Starting(SimulatedNode node)
    {
        const string Folder = $"{SimulatedDisk.Folder}/{SharedWal.FolderName}";
        if (_bug != SeamBug.SharedWalDeletedEarly || !node.Disk.Files.FolderExists(Folder))
            return;
        foreach (string name in node.Disk.Files.ListFiles(Folder))
            node.Disk.Files.Delete($"{Folder}/{name}");
        node.Disk.Files.Open($"{Folder}/{SharedMarker.FileName}", FileOpening.Create).Dispose();
    }

    /// <summary>Block checksums that agree with the damaged bytes let every point read pass, as if it did not compare them.</summary>
    public void Damaged(CheckedFile file, SimulatedNode node)
    {
        if (_bug != SeamBug.ChecksumSkipped)
            return;
        byte[] bytes = node.Disk.Files.ReadAll(file.Path);
        foreach (var extent in file.Extents.All.Where(extent => extent.Sums is not null && extent.End <= bytes.Length))
        {
            extent.Sums = new BlockSums(2 * extent.Sums!.BlockBytes, Math.Max(extent.Length, CheckedFile.ExtentBytes));
            extent.Sums.Append(bytes.AsSpan((int)extent.Start, extent.Length));
        }
    }

    public ReplicaStart Starting(SimulatedReplica replica, ReplicaStart start)
    {
        if (replica.Local.FullResyncs == 0)
            return start;
        if (_bug == SeamBug.SessionsMissingFromSnapshot)
            PrivateState.ClearDictionaries(replica.Local.Store.Sessions.Committed);
        return _bug switch
        {
            SeamBug.VoteInsideSwappedFolder => start with { State = start.State with { Term = start.Terms.Last.Term, Vote = null } },
            SeamBug.ConfigurationMissingFromSnapshot => start with { Configurations = [replica.Shard.FirstConfiguration] },
            _ => start,
        };
    }

    public object Receiving(SimulatedReplica replica, object message)
    {
        _databases.Receiving(replica, message);
        _moves.Receiving(replica, message);
        if (_bug == SeamBug.ReorderedReadReturned)
        {
            foreach (var client in replica.Process.Unanswered.Where(static client => client.Batch.Attempt.IsAnswered))
                client.Batch.Attempt.WasDispatched = false;
        }

        switch (_bug, message)
        {
            case (_, ShardInbound inbound):
                return inbound with { Message = Receiving(inbound.Message) };
            case (SeamBug.HeldBatchRestarts, ValueFetch { For: { } waiting } fetch) when waiting.Fetch == fetch:
                waiting.Next = 0;
                waiting.Batch.Replies.Clear();
                break;
            case (SeamBug.HeldBatchOvertaken, Wake) when replica.Core is { IsLeading: true }:
                var held = PrivateState.PartOf<HeldBatches>(replica.Host);
                foreach (var client in replica.Process.Unanswered.Where(client =>
                    client.Batch.Progress.Order == 0 && held.IsHeld(new Lane(client.Lane))))
                    client.Lane = client;
                break;
            case (SeamBug.ConflictOverlooked, LongCommand { Beside: { } beside }):
                PrivateState.ForgetConflict(beside.Reads);
                break;
            case (SeamBug.ForwardStreamsForgotten, PeerUp) when replica.Core is { CanAppend: true } core:
                PrivateState.PartOf<ForwardReceiver>(replica.Host).BeginLeading(core.Term.Value);
                break;
            case (SeamBug.PendingEvictionsForgotten, Evictor) when replica.Core is not null:
                var meter = replica.Local.Store.Meter;
                long measured = PrivateState.NextOf(meter);
                meter.Reset();
                PrivateState.NextOf(meter) = measured;
                break;
            case (SeamBug.WatchSurvivesEviction, Evictor evictor) when replica.Core is not null:
                PrivateState.WatchesOf(evictor) = new WatchedKeys(replica.Local.Store.Databases);
                break;
            case (SeamBug.DamagedSnapshotInstalled, SnapshotFetched fetched):
                var (files, segment) = (replica.Node.Disk.Files, fetched.Manifest.Files[^1]);
                string incoming = files.ListFolders(SimulatedDisk.Folder).Single(static name => name.Contains("incoming"));
                files.FlipBit($"{SimulatedDisk.Folder}/{incoming}/{segment.Name}", segment.Length * 8 - 1);
                break;
        }

        return message;
    }

    /// <summary>The checks must see the policy that the client asked for.</summary>
    public void Sending(IShardMessage message)
    {
        if (message is ForwardReply { Batch: { } batch } && _policies.TryGetValue(batch.Stamp, out var policy))
            batch.Policy = policy;
    }

    public void BeforeEffect(SimulatedReplica replica, in Effect effect)
    {
        _databases.BeforeEffect(replica, effect);
        if (options.CoreBug == PlantedBug.StaleSnapshotInstalled && effect.Kind == EffectKind.InstallSnapshot)
            _installations[replica] = effect;
    }

    public void AfterMessage(SimulatedReplica replica)
    {
        _databases.AfterMessage(replica);
        _moves.AfterMessage(replica);
        if (_bug == SeamBug.TermKeptAfterClosing)
            KeepPublishedTerm(replica);
        if (replica.Core is not { } core)
            return;
        var store = replica.Local.Store;

        // The replica drops an outdated snapshot before the core sees it. That guard must fail too for the core's bug to show.
        if (_installations.TryGetValue(replica, out var installed) && core.Commit > installed.Snapshot!.Lsn)
            core.SnapshotReceived(installed.Snapshot, replica.Node.Clock.Now);
        switch (_bug)
        {
            case SeamBug.FailedConditionNotHeld:
                ReplyToFailedConditions(replica);
                break;
            case SeamBug.DirectReadUnconfirmed when replica.Shard.Id != ShardId.Meta && core.IsLeading:
                replica.Process.Router.QueueOf(replica.Shard.Id).Reader?.ConfirmedUntil = long.MaxValue;
                break;
            case SeamBug.LeaseConfirmsWrite when replica.HoldsLease:
                var waiting = PrivateState.PartOf<WaitingBatches>(replica.Host);
                waiting.ReadsConfirmed(long.MaxValue);
                waiting.Release();
                break;
            case SeamBug.SlotFloorNotReplicated when !core.IsLeading:
                PrivateState.FloorOf(store.ReplicationSlots) = long.MaxValue;
                break;
            case SeamBug.LeaderForgetsSlotFloor when core.IsLeading && replica.Current is ShardTick:
                foreach (var member in Enumerable.Range(0, core.MemberCount).Select(core.MemberAt).Where(static view => view.EchoedAt == 0))
                {
                    var progress = new SlotProgress(core.Commit, core.Commit, core.Commit);
                    PrivateState.PartOf<SlotKeeper>(replica.Host).ReplicaAt(member.Member, progress, store.Log.LastTimestamp);
                }

                break;
            case SeamBug.SlotAnsweredBeforeCommit when core.IsLeading && replica.Current is ShardRequest { Message: CreateSlot } request:
                var slot = store.ReplicationSlots.Newest.Find(SlotHolder.Name);
                request.ReplyTo.Post(new SlotAnswer(replica.Shard.Id, SlotVerdict.Done, slot, core.Leader, null));
                break;
            case SeamBug.TransferSkipsPendingReplies when core.IsTransferring:
                core.RepliesWait(false, replica.Node.Clock.Now);
                replica.Host.Tick();
                break;
        }
    }

    private static void ReplyToFailedConditions(SimulatedReplica replica)
    {
        foreach (var client in replica.Process.Unanswered.Where(static client => !client.IsComplete))
        {
            if (client.Batch is not { Count: 1, Attempt.MayBeAppended: false } batch
                || batch[0].Kind != CommandKind.Set || batch.ReplyTo(0).Kind != ReplyKind.Nil)
                continue;
            replica.Checker.Replies(batch);
            client.Done(batch);
            client.Done = static _ => { };
        }
    }

    private static ForwardReply With(ForwardReply reply, long number, ForwardOutcome outcome) =>
        new(reply.Stream, number, outcome, reply.Term, reply.Leader, null, reply.Replies);

    private void KeepPublishedTerm(SimulatedReplica replica)
    {
        var queue = replica.Process.Router.QueueOf(replica.Shard.Id);
        if (replica.Core is not null)
            _published[replica] = queue.Published;
        else
            queue.Published = _published.GetValueOrDefault(replica, PublishedTerm.None);
    }

    private IShardMessage Receiving(IShardMessage message)
    {
        switch (_bug, message)
        {
            case (SeamBug.StaleForwardTakenAsRejected, ForwardReply { Outcome: ForwardOutcome.Stale } reply):
                return With(reply, reply.Number, ForwardOutcome.Refused);
            case (SeamBug.ForwardReplyMismatched, ForwardReply { Outcome: ForwardOutcome.Answered, Number: 1 } reply):
                return With(reply, reply.Number + 1, reply.Outcome);
            case (SeamBug.TransferRejectsAcceptedBatch, ForwardReply { Outcome: ForwardOutcome.Moving } reply):
                return With(reply, reply.Number - 1, reply.Outcome);
            case (SeamBug.LargeArgumentsOverwritten, ArgumentsAhead { Bytes.Length: > 2 * DrawnSettings.LargeBatchBytes } ahead):
                byte[] bytes = ahead.Bytes.ToArray();
                bytes.AsSpan(bytes.Length / 2, 8).Clear();
                return new ArgumentsAhead(ahead.Stamp, bytes);
            case (SeamBug.RepeatIgnoresPolicy, ForwardRequest { Batch: { Attempt.MayBeAppended: true, Attempt.IsExplicit: false } batch }):
                (_policies[batch.Stamp], batch.Policy) = (batch.Policy, WritePolicy.Quorum);
                break;
            case (SeamBug.RetryLosesSession, ForwardRequest { Batch: { Attempt.MayBeAppended: true, Attempt.IsExplicit: false } batch }):
                batch.Stamp = batch.Stamp with { Id = SessionId.Create(SessionId.BirthOf(batch.Stamp.Id), 1) };
                break;
            case (SeamBug.EndorsedByHint, ForwardRequest { Endorsement: 0, Batch.OnlyReads: true } request):
                return new ForwardRequest(request.Stream, request.Number, request.Term, request.Batch)
                {
                    Endorsement = 1, Lane = request.Lane,
                };
            case (SeamBug.DependentReadRepeated, ForwardRequest request):
                request.Batch.Attempt.AreReadsMarked = true;
                break;
            case (SeamBug.LostReplyNotRecorded, ForwardRequest { Place: { } place, WithoutArguments: false } request):
                return new ForwardRequest(request.Stream, request.Number, request.Term, request.Batch)
                {
                    Lane = request.Lane, Place = place with { Unanswered = 0 },
                };
            case (SeamBug.RetryNotMarked, ForwardRequest { Batch: { Attempt.IsExplicit: false } batch }):
                batch.Attempt.MayBeAppended = false;
                break;
        }

        return message;
    }

    private sealed class WrongContact(IShardParking parking, Func<ParkedContact, ParkedContact> change) : IShardParking
    {
        public bool Vouch(Guid node, int shard, long term) => parking.Vouch(node, shard, term);

        public ParkedContact Leave(Guid node, int shard) => change(parking.Leave(node, shard));

        public void Disturb(int shard) => parking.Disturb(shard);
    }
}
