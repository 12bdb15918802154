using System.Text;

namespace Cluster.Storage.Slots;

/// <summary>
/// A slot name has 1 to 64 characters from a–z, 0–9, '.', '_' and '-', and starts with a letter or digit. Replica slots are named
/// <c>replica:</c> plus the node id. Only they contain a colon, so they cannot collide with an operator's slot.
/// </summary>
internal static class ReplicationSlotName
{
    public const int BytesMax = 64;

    private const string ReplicaPrefix = "replica:";

    public static string OfReplica(Guid node) => ReplicaPrefix + node.ToString("N");

    /// <summary>Whether an operator or client may use this name.</summary>
    public static bool IsExternal(string name) => IsValid(name) && !name.Contains(':', StringComparison.Ordinal);

    internal static bool IsValid(string name)
    {
        if (name.Length is 0 or > BytesMax || name[0] is '.' or '_' or '-' or ':')
            return false;
        foreach (var c in name)
        {
            if (c is not ((>= 'a' and <= 'z') or (>= '0' and <= '9') or '.' or '_' or '-' or ':'))
                return false;
        }

        return true;
    }

    internal static bool TryRead(ReadOnlySpan<byte> bytes, out string name)
    {
        name = Encoding.ASCII.GetString(bytes[..Math.Min(bytes.Length, BytesMax + 1)]);
        return IsValid(name);
    }
}
