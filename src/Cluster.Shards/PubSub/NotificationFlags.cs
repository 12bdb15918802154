using System.Text;
using Cluster.Commands.Execution;

namespace Cluster.Shards.PubSub;

/// <summary>The value of notify-keyspace-events. The bits travel between nodes: bit n is letter n of <see cref="Letters"/>.</summary>
internal readonly record struct NotificationFlags(int Bits)
{
    public const string Allowed = "Ag$lshzxeKEtmdn";

    /// <summary>Their bits are those of <see cref="KeyEvent"/>.</summary>
    private const string Letters = "g$lshzxtnedKEm";

    private const string LettersOfAll = "g$lshzxetd";

    private static readonly int All = LettersOfAll.Sum(BitOf);
    private static readonly int Keyspace = BitOf('K');
    private static readonly int Keyevent = BitOf('E');

    public bool HasKeyspace => (Bits & Keyspace) != 0;

    public bool HasKeyevent => (Bits & Keyevent) != 0;

    public static bool TryParse(string text, out NotificationFlags flags)
    {
        flags = default;
        foreach (char letter in text)
        {
            if (letter != 'A' && !Letters.Contains(letter, StringComparison.Ordinal)) return false;
            flags = new NotificationFlags(flags.Bits | (letter == 'A' ? All : BitOf(letter)));
        }

        return true;
    }

    public bool Includes(KeyEvent kind) => (Bits & (int)kind) != 0 && (HasKeyspace || HasKeyevent);

    public override string ToString()
    {
        bool hasAll = (Bits & All) == All;
        var text = new StringBuilder(hasAll ? "A" : "");
        foreach (char letter in (hasAll ? "" : LettersOfAll) + "nKEm")
            if ((Bits & BitOf(letter)) != 0) text.Append(letter);
        return text.ToString();
    }

    private static int BitOf(char letter) => 1 << Letters.IndexOf(letter, StringComparison.Ordinal);
}
