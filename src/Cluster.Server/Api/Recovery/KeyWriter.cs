using System.Text;
using Cluster.Commands.Dump;
using Cluster.Commands.Protocol;

namespace Cluster.Server.Api.Recovery;

/// <summary>A whole value on its way into a cluster.</summary>
/// <param name="ExpiresAt">In ms since 1970; 0 for never.</param>
/// <param name="Payloads">As <see cref="DumpedKey.Payloads"/>.</param>
internal sealed record WholeValue(DumpType Encoding, long ExpiresAt, IEnumerable<byte[]> Payloads)
{
    public static WholeValue Of(DumpedKey key) => new(key.Encoding, key.ExpiresAt, key.Payloads());
}

/// <summary>
/// Gives keys of a running cluster a whole value. A large one is first built under a temporary name, and then renamed. So it appears
/// whole or not at all. A crash leaves at most the temporary key, which expires.
/// </summary>
internal sealed class KeyWriter(IKeyCommands cluster, int database)
{
    public const string TemporaryPrefix = "cluster-restore:";

    /// <summary>A larger payload does not pass through a script.</summary>
    private const int SmallBytesMax = 256 << 10;

    private const long TemporaryMillis = 10 * 60_000;

    /// <summary>Whether it is the name under which a large value is built. Searches for a mistake leave those out.</summary>
    public static bool IsTemporary(ReadOnlySpan<byte> name) => name.StartsWith("cluster-restore:{"u8);

    /// <summary>The write that is left to do. It must run before the temporary key expires.</summary>
    public GuardedWrite Prepare(byte[] name, WholeValue value, params WriteGuard[] guards)
    {
        using var payloads = value.Payloads.GetEnumerator();
        payloads.MoveNext();
        byte[] first = payloads.Current;
        bool hasMore = payloads.MoveNext();
        if (!hasMore && first.Length <= SmallBytesMax)
        {
            var write = value.Encoding != DumpType.String ? KeyCommand.Of("RESTORE", name, value.ExpiresAt, first, "REPLACE", "ABSTTL")
                : value.ExpiresAt == 0 ? KeyCommand.Of("SET", name, DumpedKey.StringIn(first).ToArray())
                : KeyCommand.Of("SET", name, DumpedKey.StringIn(first).ToArray(), "PXAT", value.ExpiresAt);
            return new GuardedWrite(name, guards, [write]);
        }

        byte[] temporary = TemporaryNameBeside(name);
        Begin(temporary, value.Encoding, first);
        for (; hasMore; hasMore = payloads.MoveNext()) Append(temporary, payloads.Current);
        List<KeyCommand> commands = [KeyCommand.Of("RENAME", temporary, name)];
        if (value.Encoding.HasFieldTimes()) commands.Add(KeyCommand.Of("HDEL", name, temporary));
        commands.Add(SetExpiry(name, value.ExpiresAt));
        return new GuardedWrite(name, guards, commands) { Temporary = temporary };
    }

    /// <param name="expiresAt">In ms since 1970; 0 for never.</param>
    public static KeyCommand SetExpiry(byte[] name, long expiresAt) =>
        expiresAt == 0 ? KeyCommand.Of("PERSIST", name) : KeyCommand.Of("PEXPIREAT", name, expiresAt);

    /// <summary>The name is new each time, so that two restores cannot mix their parts.</summary>
    private static byte[] TemporaryNameBeside(byte[] name)
    {
        Span<byte> digits = stackalloc byte[StrictInteger.LengthMax];
        int slot = HashSlot.Of(name);
        int tag = 0;
        while (HashSlot.Of(digits[..StrictInteger.Format(tag, digits)]) != slot) tag++;
        return Encoding.ASCII.GetBytes(FormattableString.Invariant($"{TemporaryPrefix}{{{tag}}}:{Guid.NewGuid():N}"));
    }

    private void Begin(byte[] temporary, DumpType encoding, byte[] payload)
    {
        if (encoding == DumpType.String)
        {
            Run(KeyCommand.Of("SET", temporary, DumpedKey.StringIn(payload).ToArray(), "PX", TemporaryMillis));
        }
        else if (encoding.HasFieldTimes())
        {
            // A field that is named like its key keeps the hash if all fields of the first parts have expired.
            Run(KeyCommand.Of("HSETEX", temporary, "PX", TemporaryMillis, "FIELDS", 1, temporary, 0));
            Append(temporary, payload);
        }
        else
        {
            Run(KeyCommand.Of("RESTORE", temporary, TemporaryMillis, payload));
        }
    }

    private void Append(byte[] temporary, byte[] payload) => Run(KeyCommand.Of("RESTORE", temporary, TemporaryMillis, payload, "APPEND"));

    private void Run(KeyCommand command)
    {
        if (cluster.Run(database, [command]) is [{ IsError: true } error]) throw KeyRecoveryException.Refused(error);
    }
}
