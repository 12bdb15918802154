using Akka.Configuration.Hocon;

namespace Cluster.Node.Configuration.Hocon;

/// <summary>A value of Akka's configuration tree that knows its line. Texts and lists stay empty until they are resolved.</summary>
internal sealed class SourceValue(int line) : HoconValue
{
    public int Line { get; } = line;

    /// <summary>What stands side by side in the source; nothing for an object.</summary>
    public List<ValuePart> Parts { get; } = [];

    /// <summary>Values and characters after substitution; 0 until resolved.</summary>
    public long Size { get; set; }

    /// <summary>Levels after substitution.</summary>
    public int Height { get; set; }

    public static SourceValue NewObject(int line) => new(line) { Values = { new HoconObject() } };
}

internal abstract record ValuePart
{
    public sealed record Text(string Value, bool IsSpace) : ValuePart;

    public sealed record List(HoconArray Elements) : ValuePart;

    public sealed record Substitution(List<string> Path) : ValuePart;
}
