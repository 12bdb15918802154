using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Cluster.ObjectStores.Stores;
using Cluster.Storage.Archive.Stores;

namespace Cluster.Sqlite;

/// <summary>
/// The lease in a replica's <c>lock.json</c>. Every change is conditional on the version that was read, so a generation has one owner.
/// A release stores an expired lease instead of deleting it, so generations never repeat. After a crash the lease expires.
/// Its date is by the holder's clock. So it is taken only if it has also stayed unchanged for the duration, measured on a single clock.
/// </summary>
/// <param name="owner">Null: the machine's name and the process id.</param>
/// <param name="duration">Of a lease and of each renewal. Null: 30 seconds.</param>
public sealed class ReplicaLeases(IReplicaStore store, string? owner = null, TimeSpan? duration = null, TimeProvider? time = null)
{
    private readonly string _owner = owner ?? $"{Environment.MachineName}:{Environment.ProcessId}";
    private readonly TimeSpan _duration =
        duration <= TimeSpan.Zero ? throw new ArgumentOutOfRangeException(nameof(duration)) : duration ?? TimeSpan.FromSeconds(30);

    private readonly TimeProvider _time = time ?? TimeProvider.System;
    private readonly string _name = (store as ObjectReplicaStore)?.Prefix + "lock.json";
    private volatile Sighting? _seen;

    /// <exception cref="ReplicaLeaseException">An unexpired lease exists, even one with the same owner.</exception>
    public async Task<ReplicaLease> AcquireAsync(CancellationToken cancellation = default)
    {
        var holder = await ReadAsync(cancellation).ConfigureAwait(false);
        if (holder is null || await HasEndedAsync(holder, cancellation).ConfigureAwait(false))
        {
            var next = new ReplicaLease((holder?.Generation ?? 0) + 1, _time.GetUtcNow() + _duration, _owner, "");
            if (await TryWriteAsync(next, holder?.Tag, cancellation).ConfigureAwait(false) is { } acquired)
                return acquired;
            holder = await ReadAsync(cancellation).ConfigureAwait(false);
        }

        throw new ReplicaLeaseException($"cannot acquire the lease of {store.Address}: {Describe(holder)}", holder);
    }

    /// <exception cref="ReplicaLeaseException">The lease has been lost.</exception>
    public Task<ReplicaLease> RenewAsync(ReplicaLease lease, CancellationToken cancellation = default) =>
        UpdateAsync(lease with { ExpiresAt = _time.GetUtcNow() + _duration }, cancellation);

    /// <exception cref="ReplicaLeaseException">The lease has been lost.</exception>
    public Task ReleaseAsync(ReplicaLease lease, CancellationToken cancellation = default) =>
        UpdateAsync(lease with { ExpiresAt = DateTimeOffset.UnixEpoch }, cancellation);

    private static string Describe(ReplicaLease? holder) =>
        holder is null ? "lock.json has been deleted" : $"{holder.Owner} holds it until {holder.ExpiresAt:u}";

    private async Task<bool> HasEndedAsync(ReplicaLease lease, CancellationToken cancellation)
    {
        var seen = _seen = _seen is { } last && last.Tag == lease.Tag ? last : new(lease.Tag, _time.GetTimestamp());
        if (lease.ExpiresAt == DateTimeOffset.UnixEpoch) return true;
        if (lease.ExpiresAt > _time.GetUtcNow()) return false;
        if (_time.GetElapsedTime(seen.At) >= _duration) return true;

        // The store's clock spares a new process that wait. It shows only in the times of objects, which may have whole seconds.
        var objects = await ConnectAsync(cancellation).ConfigureAwait(false);
        string probe = _name + ".clock";
        await objects.PutAsync(probe, ObjectContent.FromBytes("\n"u8.ToArray()), PutCondition.None, cancellation).ConfigureAwait(false);
        var listed = await objects.ListAsync(_name, cancellation).ToListAsync(cancellation).ConfigureAwait(false);
        var age = listed.Find(item => item.Name == probe)?.Modified - listed.Find(item => item.Name == _name)?.Modified;
        return age >= _duration + TimeSpan.FromSeconds(1);
    }

    private async Task<ReplicaLease> UpdateAsync(ReplicaLease lease, CancellationToken cancellation)
    {
        var written = await TryWriteAsync(lease, lease.Tag, cancellation).ConfigureAwait(false);
        if (written is not null)
            return written;

        // A renewal whose reply was lost has changed the tag, but not the owner.
        var holder = await ReadAsync(cancellation).ConfigureAwait(false);
        if (holder?.Generation == lease.Generation && holder.Owner == lease.Owner)
            written = await TryWriteAsync(lease, holder.Tag, cancellation).ConfigureAwait(false);
        return written ?? throw new ReplicaLeaseException($"lease not held on {store.Address}: {Describe(holder)}", holder);
    }

    private async Task<ReplicaLease?> TryWriteAsync(ReplicaLease lease, string? replacedTag, CancellationToken cancellation)
    {
        var json = new JsonObject
        {
            ["generation"] = lease.Generation, ["expires_at"] = lease.ExpiresAt.UtcDateTime, ["owner"] = lease.Owner,
        };
        var content = ObjectContent.FromBytes(Encoding.UTF8.GetBytes(json.ToJsonString()));
        var condition = replacedTag is null ? PutCondition.IfAbsent : PutCondition.IfTag(replacedTag);
        var objects = await ConnectAsync(cancellation).ConfigureAwait(false);
        var put = await objects.PutAsync(_name, content, condition, cancellation).ConfigureAwait(false);
        return put.Written ? lease with { Tag = put.Tag! } : null;
    }

    private async Task<ReplicaLease?> ReadAsync(CancellationToken cancellation)
    {
        // The tag is read first. If the content is newer, a write under that tag fails.
        var objects = await ConnectAsync(cancellation).ConfigureAwait(false);
        if (await objects.FindAsync(_name, cancellation).ConfigureAwait(false) is not { } found)
            return null;
        var bytes = await ObjectTransfer.ReadAsync(objects, _name, 64 << 10, new RetryPolicy(), cancellation).ConfigureAwait(false);
        try
        {
            using var json = JsonDocument.Parse(new MemoryStream(bytes));
            var root = json.RootElement;
            var holder = root.TryGetProperty("owner", out var name) ? name.ToString() : "an unnamed process";
            return new ReplicaLease(
                root.GetProperty("generation").GetInt64(), root.GetProperty("expires_at").GetDateTimeOffset(), holder, found.Tag!);
        }
        catch (Exception error) when (error is JsonException or KeyNotFoundException or InvalidOperationException or FormatException)
        {
            throw new ObjectStoreException(
                ObjectStoreProblem.Invalid, "lease", store.Address, "lock.json is damaged; delete it while no replicator runs", error);
        }
    }

    private async Task<IObjectStore> ConnectAsync(CancellationToken cancellation)
    {
        var objects = store is ObjectReplicaStore known ? await known.ConnectAsync(cancellation).ConfigureAwait(false) : null;
        return objects is { Protections: { Creates: true, Replaces: true } }
            ? objects
            : throw new ObjectStoreException(ObjectStoreProblem.Unsupported, "lease", store.Address, "the store has no conditional writes");
    }

    /// <param name="At">The timestamp at which this process first read that version.</param>
    private sealed record Sighting(string Tag, long At);
}
