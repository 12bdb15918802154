namespace Cluster.Storage.Keys;

// System keys live in a second directory, which counts, scans, expiry and Clear do not reach.
public sealed partial class KeyDirectory
{
    private volatile KeyDirectory? _system;

    private bool HoldsSystemKeys { get; init; }

    /// <summary>Writer only. Created with the first system key.</summary>
    private KeyDirectory SystemDirectory => _system ??= new KeyDirectory(_epochs) { Usage = Usage, HoldsSystemKeys = true };

    private bool IsDelegated(in KeyHash hash) => hash.IsSystem && !HoldsSystemKeys;
}
