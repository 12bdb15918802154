using System.Text;
using Cluster.Storage.Sessions;
using Cluster.Storage.Time;

namespace Cluster.Shards.Batches.Sessions;

/// <summary>A write whose session and sequence number the client chose.</summary>
internal readonly record struct NamedWrite(Guid Session, long Sequence)
{
    private const int IdDigits = 32;

    /// <summary>An id from further in the future, in µs, is rejected. It would make other sessions look old.</summary>
    private const long AheadMax = 1_000_000;

    public bool IsPresent => Session != Guid.Empty;

    /// <summary>A new session id: 32 hexadecimal digits that include its creation time.</summary>
    public static string NewId(HybridClock clock, bool isPerUser = false) =>
        SessionIssuer.Create(clock, random: null, isPerUser).ToString("N");

    /// <summary>False if the text cannot have come from <see cref="NewId"/>.</summary>
    public static bool TryReadId(ReadOnlySpan<byte> text, HybridClock clock, out Guid session)
    {
        session = Guid.Empty;
        Span<char> digits = stackalloc char[IdDigits];
        if (text.Length != IdDigits || !Ascii.IsValid(text)) return false;
        Encoding.ASCII.GetChars(text, digits);
        return Guid.TryParseExact(digits, "N", out session) && SessionId.BirthOf(session) is var birth && birth > 0
            && birth <= clock.NextBirth() + Math.Max(AheadMax, 2 * clock.SkewMax);
    }
}
