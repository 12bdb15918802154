using System.Text;

namespace Cluster.Buckets.Patterns;

/// <summary>The characters that one step of a pattern accepts.</summary>
internal sealed class RuneSet
{
    private const int AsciiCount = 128;
    private const int CasedCount = 0x1F000;

    private static readonly Lazy<ILookup<int, int>> OtherCases =
        new(() => Enumerable.Range(0, CasedCount).Where(rune => Rune.IsValid(rune) && Fold(rune) != rune).ToLookup(Fold));

    private readonly Predicate<int>[] _parts;
    private readonly bool _isNegated;
    private readonly UInt128 _ascii;

    public RuneSet(bool isNegated, params Predicate<int>[] parts)
    {
        (_parts, _isNegated) = (parts, isNegated);
        for (int rune = 0; rune < AsciiCount; rune++)
            if (Test(rune)) _ascii |= UInt128.One << rune;
    }

    public static bool IsWord(int rune) => rune is '_' or (>= '0' and <= '9') or (>= 'A' and <= 'Z') or (>= 'a' and <= 'z');

    public static Predicate<int> Range(int first, int last, bool ignoresCase)
    {
        Predicate<int> inside = rune => rune >= first && rune <= last;
        if (!ignoresCase) return inside;
        int folded = Fold(first);
        return first == last ? rune => Fold(rune) == folded : rune => inside(Fold(rune)) || OtherCases.Value[Fold(rune)].Any(inside.Invoke);
    }

    /// <summary>The steps that a test of this character counts as.</summary>
    public int CostOf(int rune) => rune < AsciiCount ? 0 : 2 * _parts.Length;

    public bool Contains(int rune) => rune < AsciiCount ? ((_ascii >> rune) & 1) != 0 : Test(rune);

    /// <summary>Unicode's simple case folding. The invariant culture leaves out the long s and the micro sign.</summary>
    private static int Fold(int rune) =>
        rune switch { 0x17F => 's', 0xB5 => 0x3BC, _ => LetterCases.Lower.Of(LetterCases.Upper.Of(rune)) };

    private bool Test(int rune)
    {
        foreach (var part in _parts)
            if (part(rune)) return !_isNegated;
        return _isNegated;
    }
}
