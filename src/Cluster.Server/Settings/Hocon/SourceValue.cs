using Akka.Configuration.Hocon;

namespace Cluster.Server.Settings.Hocon;

/// <param name="File">Set in an included file.</param>
internal readonly record struct SourceLine(int Number, string? File)
{
    public override string ToString() => File is null ? $"line {Number}" : $"line {Number} of {File}";
}

/// <summary>A value in Akka's configuration tree, with its source line. Strings and lists are empty until resolved.</summary>
internal sealed class SourceValue(SourceLine line) : HoconValue
{
    public SourceLine Line { get; } = line;

    /// <summary>The concatenated parts in the source. Empty for an object.</summary>
    public List<ValuePart> Parts { get; } = [];

    /// <summary>How it is read, if that is valid but probably not what was meant. It quotes nothing of the value.</summary>
    public string? Doubt { get; set; }

    /// <summary>The value of the same key that it replaced.</summary>
    public SourceValue? Earlier { get; set; }

    /// <summary>It has only optional substitutions, and none of them is set.</summary>
    public bool IsUnset { get; set; }

    /// <summary>Some of it comes from the environment.</summary>
    public bool HasVariable { get; set; }

    /// <summary>The number of values and characters after substitution; 0 until resolved.</summary>
    public long Size { get; set; }

    /// <summary>The nesting depth after substitution.</summary>
    public int Height { get; set; }

    public static SourceValue NewObject(SourceLine line) => new(line) { Values = { new HoconObject() } };
}

internal abstract record ValuePart
{
    public sealed record Text(string Value, bool IsSpace) : ValuePart;

    public sealed record List(HoconArray Elements) : ValuePart;

    /// <param name="Scope">The key below which its file was included.</param>
    public sealed record Substitution(List<string> Path, bool IsOptional, string[] Scope) : ValuePart;
}
