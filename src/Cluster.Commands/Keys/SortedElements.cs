using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;

namespace Cluster.Commands.Keys;

/// <summary>Copies of elements with their weights, for SORT. Equal weights are ordered by the elements' bytes.</summary>
internal readonly struct SortedElements(Keyspace keys)
{
    private const int NoText = -1;

    private readonly ByteBuffer _bytes = keys.RentBuffer();
    private readonly ByteBuffer _items = keys.RentBuffer();

    /// <summary>The text of its weight follows the element's bytes.</summary>
    private readonly record struct Weighted(double Number, int Offset, int Length, int TextLength);

    public int Count => Items.Length;

    private Span<Weighted> Items => MemoryMarshal.Cast<byte, Weighted>(_items.Span);

    public ReadOnlySpan<byte> this[int index] => ElementOf(Items[index]);

    public void Add(ReadOnlySpan<byte> element, double weight = 0) => Add(element, weight, NoText);

    /// <summary>It comes after all elements that have no text.</summary>
    public void Add(ReadOnlySpan<byte> element, ReadOnlySpan<byte> weight)
    {
        Add(element, 0, weight.Length);
        _bytes.Append(weight);
    }

    /// <summary>A merge sort, because the library's sort cannot be interrupted.</summary>
    public void Sort(bool isDescending)
    {
        var from = Items;
        var to = MemoryMarshal.Cast<byte, Weighted>(keys.RentBuffer().Reserve(_items.Length));
        int sign = isDescending ? -1 : 1;
        for (int width = 1; width < from.Length; width *= 2)
        {
            for (int start = 0; start < from.Length; start += 2 * width)
            {
                int middle = Math.Min(start + width, from.Length), end = Math.Min(middle + width, from.Length);
                for (int i = start, left = start, right = middle; i < end; i++)
                    to[i] = right == end || (left < middle && sign * Compare(from[left], from[right]) <= 0) ? from[left++] : from[right++];
            }

            var merged = to;
            to = from;
            from = merged;
        }

        from.CopyTo(Items);
    }

    private void Add(ReadOnlySpan<byte> element, double number, int textLength)
    {
        keys.Spend(1 + element.Length / 256);
        MemoryMarshal.Write(_items.Reserve(Unsafe.SizeOf<Weighted>()), new Weighted(number, _bytes.Length, element.Length, textLength));
        _bytes.Append(element);
    }

    private int Compare(in Weighted left, in Weighted right)
    {
        keys.Spend(1 + (left.Length + left.TextLength) / 1024);
        if (left.Number != right.Number) return left.Number < right.Number ? -1 : 1;
        int order = left.TextLength == NoText || right.TextLength == NoText
            ? left.TextLength.CompareTo(right.TextLength)
            : TextOf(left).SequenceCompareTo(TextOf(right));
        return order != 0 ? order : ElementOf(left).SequenceCompareTo(ElementOf(right));
    }

    private ReadOnlySpan<byte> ElementOf(in Weighted item) => _bytes.Span.Slice(item.Offset, item.Length);

    private ReadOnlySpan<byte> TextOf(in Weighted item) => _bytes.Span.Slice(item.Offset + item.Length, item.TextLength);
}
