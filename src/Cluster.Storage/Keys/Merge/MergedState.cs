using System.Buffers;
using Cluster.Storage.Log;
using Cluster.Storage.Sessions;
using Cluster.Storage.Slots;
using Cluster.Storage.State;
using Cluster.Storage.Time;

namespace Cluster.Storage.Keys.Merge;

/// <summary>What a manifest keeps of the merged records apart from their keys: terms, control records, sessions and slots.</summary>
internal sealed class MergedState(List<TermStart> terms, ControlRecord?[] controls, SessionTable? sessions, ReplicationSlotTable slots)
{
    private static readonly RecordKind[] ControlKinds = [RecordKind.Configuration, RecordKind.Topology, RecordKind.Clock];

    /// <summary>It already includes the records up to here.</summary>
    private Lsn Through { get; init; }

    public static MergedState Of(ShardManifest? manifest) => manifest is null
        ? new([], new ControlRecord?[ControlKinds.Length], null, ReplicationSlotTable.Empty)
        : new([.. manifest.Terms], Array.ConvertAll(ControlKinds, manifest.Control), manifest.SessionTable(ShardManifestFile.FileName),
            manifest.SlotTable(ShardManifestFile.FileName)) { Through = manifest.MergedThrough };

    /// <summary>As of the commit LSN. It shares the store's sessions, so the owner turns it into a manifest at once.</summary>
    public static MergedState Of(KeyState state, TermTable timeline) => new(
        [.. timeline.Entries.ToArray().Where(start => start.First <= state.CommitLsn)],
        [state.Configurations.Committed, state.Topologies.Committed, state.Clocks.Committed],
        state.Sessions.Committed,
        state.Slots.Committed);

    public void Add(in RecordView record)
    {
        if (record.Lsn <= Through)
            return;
        if (terms.Count == 0 || record.Term > terms[^1].Term)
            terms.Add(new TermStart(record.Term, record.Lsn));
        if (record.HasStamp)
            (sessions ??= new SessionTable()).Apply(record.Lsn, record.Timestamp + ClockRecord.Of(controls[^1]).ExpiryOffset, record.Stamp);
        if (record.Kind == RecordKind.ReplicationSlots)
            slots = slots.Apply(record.Lsn, record.Timestamp, record.Payload);
        else if (record.Kind != RecordKind.Keys && Array.IndexOf(ControlKinds, record.Kind) is >= 0 and var kind)
            controls[kind] = new ControlRecord(record.Kind, record.Lsn, record.Term, record.Timestamp, record.Payload.ToArray())
                .After(controls[kind]);
    }

    /// <summary>A manifest without files and positions.</summary>
    public ShardManifest ToManifest(ShardLogOptions log)
    {
        var sections = new List<ManifestSection>();
        if (!slots.Through.IsNone)
            sections.Add(new ManifestSection(ManifestSectionKind.ReplicationSlots, ReplicationSlotTableCodec.Encode(slots)));
        if (sessions is not null)
        {
            var bytes = new ArrayBufferWriter<byte>(SessionTableCodec.LengthOf(sessions));
            SessionTableCodec.Write(sessions, bytes);
            sections.Add(new ManifestSection(ManifestSectionKind.Sessions, bytes.WrittenMemory));
        }

        return new ShardManifest
        {
            Shard = log.Shard,
            ClusterId = log.ClusterId,
            MergedThrough = Lsn.None,
            RegardedCommit = Lsn.None,
            Digest = 0,
            LastTerm = terms.Count == 0 ? Term.None : terms[^1].Term,
            LastTimestamp = 0,
            Terms = terms,
            Controls = [.. controls.OfType<ControlRecord>()],
            Sections = sections,
        };
    }
}
