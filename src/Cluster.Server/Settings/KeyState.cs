using System.Collections.Immutable;
using System.Text.Json.Serialization;

namespace Cluster.Server.Settings;

/// <summary>What each node must have done before a rotation goes on (docs/design/keys.md).</summary>
[JsonConverter(typeof(JsonStringEnumConverter<RotationStage>))]
internal enum RotationStage
{
    /// <summary>It has the new key, and accepts both.</summary>
    Accept,

    /// <summary>The operator gives the clients both authorities.</summary>
    Pause,

    /// <summary>It uses the new key, and still accepts the old one.</summary>
    Use,

    /// <summary>It has removed the old key.</summary>
    End,
    Done,
}

/// <param name="Id">Names the new key, and tells nothing about a secret.</param>
/// <param name="Forgotten">How many nodes were forgotten when it began. Those never get the new key.</param>
internal sealed record Rotation(string Id, RotationStage Stage, int Forgotten)
{
    /// <summary>In place of <see cref="Forgotten"/>. A forgotten node has the key that such a rotation returns to.</summary>
    public const int Cancellation = -1;

    /// <summary>It leads back to the key that was in use before a rotation that the operator has cancelled.</summary>
    [JsonIgnore]
    public bool IsCancellation => Forgotten == Cancellation;

    /// <summary>The names of the keys that it ends.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? Replaced { get; init; }
}

/// <summary>The rotations and reminders that a cluster stores (docs/formats/shared-config.md). It holds no key (M60). Pure.</summary>
/// <param name="Revision">Rises with each change, so that none is made to a state that it was not meant for.</param>
/// <param name="Forgotten">How many forgotten nodes have raised their reminders.</param>
/// <param name="Rotations">The last of each kind.</param>
/// <param name="Reminders">What the operator has yet to do, by topic. The value is a detail for its text.</param>
internal sealed record KeyState(
    long Revision, int Forgotten, ImmutableSortedDictionary<string, Rotation> Rotations,
    ImmutableSortedDictionary<string, string> Reminders)
{
    /// <summary>The kinds of keys. Each is also the topic of the reminder to rotate it.</summary>
    public const string Secret = "secret", Authority = "authority", Credentials = "credentials";

    /// <summary>The other topics: the archive's key is on a node, and the operator's copy of the authority is outdated.</summary>
    public const string ArchiveKey = "archive-key", Keep = "keep";

    public static readonly string[] Kinds = [Secret, Authority, Credentials], Topics = [.. Kinds, ArchiveKey, Keep, ArchiveMove.Topic];

    public static readonly KeyState None = new(
        0, 0, ImmutableSortedDictionary<string, Rotation>.Empty, ImmutableSortedDictionary<string, string>.Empty);

    /// <summary>The fingerprints that were retired before the last rotation of the authority, or before a restore.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string[]? Retired { get; init; }

    /// <summary>The fingerprints of all authorities that the nodes have stopped using (M65).</summary>
    [JsonIgnore]
    public string[] RetiredAuthorities => Rotations.GetValueOrDefault(Authority) is { Stage: >= RotationStage.Use } last
        ? [.. (Retired ?? []).Union(last.Replaced ?? []).Except(last.Id.Split(' '))]
        : Retired ?? [];

    [JsonIgnore]
    public IEnumerable<KeyValuePair<string, Rotation>> Unfinished => Rotations.Where(one => one.Value.Stage != RotationStage.Done);

    [JsonIgnore]
    public ArchiveMove? Move => Reminders.TryGetValue(ArchiveMove.Topic, out string? detail) ? ArchiveMove.Parse(detail) : null;

    /// <summary>Before anything is stored. If the first node is still there, it corrects the reminder.</summary>
    /// <param name="mayHaveLostArchiveKey">A node has left while the cluster could not store where that key was.</param>
    public static KeyState Unrecorded(bool mayHaveLostArchiveKey) => mayHaveLostArchiveKey ? None.Reminding(ArchiveKey, "") : None;

    /// <summary>Each newly forgotten node has taken all kinds of keys with it.</summary>
    public KeyState WithForgotten(int count) =>
        count <= Forgotten ? this : Kinds.Aggregate(this with { Forgotten = count }, (state, kind) => state.Reminding(kind, ""));

    /// <param name="detail">Null ends the reminder.</param>
    public KeyState Reminding(string topic, string? detail) => Reminders.GetValueOrDefault(topic) == detail
        ? this
        : this with { Reminders = detail is null ? Reminders.Remove(topic) : Reminders.SetItem(topic, detail) };

    public KeyState Beginning(string kind, string id, string[]? replaced = null) =>
        With(kind, new(id, RotationStage.Accept, Forgotten) { Replaced = replaced });

    /// <summary>Every node accepts the old authority until the stage End, so the way back begins with its use.</summary>
    public KeyState Cancelling(string oldId, string[] replaced) =>
        With(Authority, new(oldId, RotationStage.Use, Rotation.Cancellation) { Replaced = replaced });

    /// <summary>All that a restored cluster keeps. Null if that is nothing.</summary>
    public KeyState? ForRestoredCluster() => RetiredAuthorities is [_, ..] retired ? None with { Retired = retired } : null;

    /// <summary>A node that was forgotten during the rotation may have the new key, so its reminder stays.</summary>
    public KeyState Advancing(string kind)
    {
        var rotation = Rotations[kind];
        var stage = (kind, rotation.Stage) switch
        {
            (Credentials, _) => RotationStage.Done,
            (Secret, RotationStage.Accept) => RotationStage.Use,
            _ => rotation.Stage + 1,
        };
        var next = this with { Rotations = Rotations.SetItem(kind, rotation with { Stage = stage }) };
        if (stage != RotationStage.Done || rotation.IsCancellation) return next;
        if (kind == Authority) next = next.Reminding(Keep, "");
        return rotation.Forgotten == Forgotten ? next.Reminding(kind, null) : next;
    }

    private KeyState With(string kind, Rotation rotation) => this with
    {
        Rotations = Rotations.SetItem(kind, rotation),
        Retired = kind == Authority && RetiredAuthorities is [_, ..] retired ? retired : Retired,
    };
}
