using System.Runtime.InteropServices;

namespace Cluster.Commands.Strings;

/// <summary>
/// The longest common subsequence of two strings, by dynamic programming. It keeps one row of lengths, and for each pair of positions
/// one bit that shows the way back.
/// </summary>
internal ref struct CommonSubsequence
{
    /// <summary>Redis's default limit for the product of the lengths. The shorter string then has fewer than 65,536 bytes.</summary>
    public const long CellsMax = 1 << 27;

    private readonly ReadOnlySpan<byte> _a;
    private readonly ReadOnlySpan<byte> _b;

    /// <summary>Set where dropping the last byte of the first string leaves more in common than dropping that of the second.</summary>
    private readonly Span<byte> _dropsA;

    private int _endA;
    private int _endB;

    public CommonSubsequence(Keyspace keys, ReadOnlySpan<byte> a, ReadOnlySpan<byte> b)
    {
        _a = a;
        _b = b;
        (_endA, _endB) = (a.Length, b.Length);
        if (a.IsEmpty || b.IsEmpty) return;
        // Counted beforehand, so that a long run moves to a worker before it has begun.
        keys.Spend((long)a.Length * b.Length / 64);
        _dropsA = keys.RentBuffer().Reserve(a.Length * b.Length / 8 + 1);
        _dropsA.Clear();
        var row = MemoryMarshal.Cast<byte, ushort>(keys.RentBuffer().Reserve(b.Length * sizeof(ushort)));
        row.Clear();
        for (int i = 0, cell = 0; i < a.Length; i++)
        {
            keys.Spend(b.Length / 64);
            for (int j = 0, left = 0, diagonal = 0; j < b.Length; j++, cell++)
            {
                int above = row[j];
                _dropsA[cell >> 3] |= (byte)((above > left ? 1 : 0) << (cell & 7));
                left = a[i] == b[j] ? diagonal + 1 : Math.Max(above, left);
                (row[j], diagonal) = ((ushort)left, above);
            }
        }

        Length = row[^1];
    }

    public int Length { get; }

    /// <summary>Returns the runs of equal bytes that make up the subsequence, the last one first.</summary>
    public bool TryPreviousMatch(out int startA, out int startB, out int length)
    {
        while (_endA > 0 && _endB > 0 && _a[_endA - 1] != _b[_endB - 1])
        {
            int cell = (_endA - 1) * _b.Length + _endB - 1;
            if ((_dropsA[cell >> 3] >> (cell & 7) & 1) != 0) _endA--;
            else _endB--;
        }

        for (length = 0; _endA > 0 && _endB > 0 && _a[_endA - 1] == _b[_endB - 1]; length++) (_endA, _endB) = (_endA - 1, _endB - 1);
        (startA, startB) = (_endA, _endB);
        return length > 0;
    }
}
