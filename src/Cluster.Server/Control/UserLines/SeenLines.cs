using System.Text.Json;
using Cluster.Commands.Collections;
using Cluster.Server.Control.StoredConfig;
using Cluster.Server.Users;

namespace Cluster.Server.Control.UserLines;

/// <summary>
/// The user lines that a node has acted on, as hashes by name (docs/formats/state-files.md). They tell a line that the operator has
/// changed from one that is older than the stored user (M80). Pure.
/// </summary>
internal sealed record SeenLines(Dictionary<string, SeenLines.Entry> Users)
{
    public const string FileName = "node.users";

    public sealed record Entry(string Hash, bool IsInAclFile, bool HasYielded);

    /// <param name="Changes">For the cluster to store.</param>
    /// <param name="Disputed">Users that a line and the cluster have both changed. Nothing tells which change was the later one.</param>
    /// <param name="Outliving">Users whose lines were removed, and for whom the cluster stores other rules than those lines had.</param>
    /// <param name="Next">What the node has seen once the changes are stored.</param>
    public sealed record Plan(List<SharedChange> Changes, List<string> Disputed, List<string> Outliving, SeenLines Next);

    public static SeenLines Of(Dictionary<string, UserLine> lines) =>
        new(lines.ToDictionary(line => line.Key, line => EntryOf(line.Value)));

    /// <exception cref="JsonException">The file is damaged.</exception>
    public static SeenLines Read(byte[] bytes) =>
        JsonSerializer.Deserialize<SeenLines>(bytes, Json) ?? throw new JsonException("expected an object");

    private static JsonSerializerOptions Json { get; } = new(JsonSerializerDefaults.Web)
    {
        RespectNullableAnnotations = true, RespectRequiredConstructorParameters = true,
    };

    public byte[] ToBytes() => JsonSerializer.SerializeToUtf8Bytes(this, Json);

    /// <summary>A user that the cluster does not store needs no change, because its line holds on this node anyway.</summary>
    /// <param name="stored">The lines of the cluster's users, by name.</param>
    /// <param name="hasAclFile">Without that setting, the users that its file had are not named for removal.</param>
    public Plan PlanFor(Dictionary<string, UserLine> lines, IReadOnlyDictionary<string, string> stored, bool hasAclFile)
    {
        var plan = new Plan([], [], [], new SeenLines(Users.ToDictionary()));
        foreach (var (name, line) in lines)
        {
            string? before = Users.GetValueOrDefault(name)?.Hash;
            if (before != line.Hash && stored.TryGetValue(name, out string? kept) && !Describes(line.Hash, kept))
            {
                if (!Describes(before, kept) && !IsOpenDefault(kept))
                {
                    plan.Disputed.Add(name);
                    continue;
                }

                plan.Changes.Add(new SharedChange { User = line.ToChange() });
            }

            plan.Next.Users[name] = EntryOf(line);
        }

        // Other entries stay, so that a start without a file does not make its lines look new at the next one.
        var removed = Users.Where(user => hasAclFile && user.Value.IsInAclFile && !lines.ContainsKey(user.Key));
        foreach (var (name, entry) in removed.Where(user => user.Key != AccessControl.DefaultName))
        {
            plan.Next.Users.Remove(name);
            if (!stored.TryGetValue(name, out string? kept)) continue;
            if (Describes(entry.Hash, kept)) plan.Changes.Add(new SharedChange { Deleted = [name] });
            else plan.Outliving.Add(name);
        }

        return plan;
    }

    /// <summary>The line of cluster.resp.password describes any `default` that has its passwords.</summary>
    private static bool Describes(string? hash, string stored) => UserEditor.Parse(stored) is { } user
        && (hash == user.LineHash
            || (user.Name == AccessControl.DefaultName && hash == new AccessControl(user.PasswordHashes).OfPassword.LineHash));

    private static bool IsOpenDefault(string stored) => UserEditor.Parse(stored) is { Name: AccessControl.DefaultName, IsOpen: true };

    private static Entry EntryOf(UserLine line) => new(line.Hash, line.Source == UserSource.AclFile, line.HasYielded);
}
