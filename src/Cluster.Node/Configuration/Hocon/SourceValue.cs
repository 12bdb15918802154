using Akka.Configuration.Hocon;

namespace Cluster.Node.Configuration.Hocon;

/// <summary>A value in Akka's configuration tree, with its source line. Strings and lists are empty until resolved.</summary>
internal sealed class SourceValue(int line) : HoconValue
{
    public int Line { get; } = line;

    /// <summary>The concatenated parts in the source. Empty for an object.</summary>
    public List<ValuePart> Parts { get; } = [];

    /// <summary>How it is read, if that is valid but probably not what was meant. It quotes nothing of the value.</summary>
    public string? Doubt { get; set; }

    /// <summary>The number of values and characters after substitution; 0 until resolved.</summary>
    public long Size { get; set; }

    /// <summary>The nesting depth after substitution.</summary>
    public int Height { get; set; }

    public static SourceValue NewObject(int line) => new(line) { Values = { new HoconObject() } };
}

internal abstract record ValuePart
{
    public sealed record Text(string Value, bool IsSpace) : ValuePart;

    public sealed record List(HoconArray Elements) : ValuePart;

    public sealed record Substitution(List<string> Path) : ValuePart;
}
