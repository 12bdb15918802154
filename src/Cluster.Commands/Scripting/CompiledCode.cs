namespace Cluster.Commands.Scripting;

internal sealed record FunctionInfo(string Name, string? Description, ScriptFlags Flags);

/// <summary>A script or library as one <see cref="ScriptEngine"/> has compiled it.</summary>
/// <param name="number">Its key in <see cref="LuaSlot.Compiled"/>.</param>
internal sealed class CompiledCode(ReadOnlySpan<byte> source, long number) : CachedScript(source)
{
    public long Number => number;

    /// <summary>Those of a script's shebang, if it has one.</summary>
    public ScriptFlags? Flags { get; init; }

    /// <summary>Those of a library, in the order of their registration.</summary>
    public FunctionInfo[] Functions { get; init; } = [];
}
