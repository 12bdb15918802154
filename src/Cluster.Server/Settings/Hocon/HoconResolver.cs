using Akka.Configuration.Hocon;

namespace Cluster.Server.Settings.Hocon;

/// <summary>
/// Joins the parts of each value of one document. A substitution stands for the last value of its key in that document, or else for the
/// environment variable of that name.
/// </summary>
internal sealed class HoconResolver(SourceValue root, Func<string, string?> variable)
{
    /// <summary>Substitutions can double a document with each line.</summary>
    private const long SizeMax = 4 << 20;

    private const int DepthMax = 2 * HoconParser.DepthMax;

    private SourceLine _substitutionLine;

    /// <summary>Returns the value. If it consists of unset optional substitutions, returns the one that it replaced, or null.</summary>
    public SourceValue? Resolve(SourceValue value, int depth)
    {
        if (depth + value.Height > DepthMax)
            throw HoconScanner.Error(_substitutionLine, "the substitution refers to itself or is nested too deeply");
        if (value.Size == 0) Fill(value, depth);
        return !value.IsUnset ? value : value.Earlier is { } earlier ? Resolve(earlier, depth + 1) : null;
    }

    private void Fill(SourceValue value, int depth)
    {
        long size = 1;
        if (value.GetObject() is { Items: var members })
        {
            foreach (var (key, member) in members.ToList())
            {
                if (Count(member) is { } meant) members[key] = Checked(key, meant);
                else value.IsUnset = members.Remove(key) && members.Count == 0;
            }
        }
        else
        {
            var pieces = new List<(ValuePart Part, IHoconElement Element)>();
            foreach (var part in value.Parts)
                if (ElementOf(part) is { } element) pieces.Add((part, element));
            value.IsUnset = pieces.Count < value.Parts.Count && pieces.TrueForAll(piece => piece.Part is ValuePart.Text { IsSpace: true });
            if (!value.IsUnset) value.NewValue(Join(value.Line, pieces));
        }

        value.Size = size;

        IHoconElement? ElementOf(ValuePart part)
        {
            switch (part)
            {
                case ValuePart.Text text:
                    size += text.Value.Length;
                    return new HoconLiteral { Value = text.Value };
                case ValuePart.List list:
                    var elements = new HoconArray();
                    elements.AddRange(list.Elements.Select(Count).OfType<HoconValue>());
                    return elements;
                default:
                    if (Find((ValuePart.Substitution)part, value.Line, depth) is not { } target) return null;
                    Count(target);
                    value.HasVariable |= target.HasVariable;
                    // A lone substitution keeps its type, even null or an object.
                    bool isAlone = value.Parts is [_] or [_, ValuePart.Text { IsSpace: true }];
                    return target.IsString() && !isAlone ? new HoconLiteral { Value = target.GetString() ?? "" } : target.Values[0];
            }
        }

        SourceValue? Count(HoconValue inner)
        {
            if (Resolve((SourceValue)inner, depth + 1) is not { } child) return null;
            value.Height = Math.Max(value.Height, child.Height + 1);
            if ((size += child.Size) > SizeMax) throw HoconScanner.Error(child.Line, "with its substitutions the text exceeds 4 MiB");
            return child;
        }
    }

    /// <summary>A script that fails to fetch a secret usually leaves its variable empty.</summary>
    private static SourceValue Checked(string key, SourceValue value) =>
        key is "password" or "secret" or "secret-file" or "acl-file" or "certificate"
        && value.HasVariable && value.IsString() && value.GetString() is { } text && text.Trim() is ""
            ? throw HoconScanner.Error(value.Line, $"the variable for the {key} is empty, which would disable that protection")
            : value;

    private SourceValue? Find(ValuePart.Substitution wanted, SourceLine line, int depth)
    {
        _substitutionLine = line;
        if ((Find([.. wanted.Scope, .. wanted.Path], depth) ?? Find(wanted.Path, depth)) is { } found) return found;
        string name = string.Join('.', wanted.Path);
        if (variable(name) is { } text) return new(line) { Parts = { new ValuePart.Text(text, IsSpace: false) }, HasVariable = true };
        return wanted.IsOptional ? null : throw HoconScanner.Error(
            line, $"${{{name}}} is set neither in this file nor in the environment; other --config files are not searched");
    }

    private SourceValue? Find(List<string> path, int depth)
    {
        var found = root;
        foreach (string key in path)
        {
            found = (SourceValue?)(found.IsObject() ? found : Resolve(found, depth + 1))?.GetChildObject(key);
            if (found is null) return null;
        }

        return Resolve(found, depth + 1);
    }

    private static IHoconElement Join(SourceLine line, List<(ValuePart Part, IHoconElement Element)> pieces)
    {
        if (pieces is [_] or [(ValuePart.Substitution, _), (ValuePart.Text { IsSpace: true }, _)]) return pieces[0].Element;
        if (pieces.TrueForAll(piece => piece.Element.IsString()))
            return new HoconLiteral { Value = string.Concat(pieces.Select(piece => piece.Element.GetString())) };

        var joined = new HoconArray();
        foreach (var (part, element) in pieces)
        {
            if (element is HoconArray list) joined.AddRange(list);
            else if (part is not ValuePart.Text { IsSpace: true })
                throw HoconScanner.Error(line, "only strings with strings and lists with lists can be joined");
        }

        return joined;
    }
}
