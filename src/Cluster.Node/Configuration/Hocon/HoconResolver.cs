using Akka.Configuration.Hocon;

namespace Cluster.Node.Configuration.Hocon;

/// <summary>Joins the parts of each value of one document. A substitution stands for the last value of its key in that document.</summary>
internal sealed class HoconResolver(SourceValue root)
{
    /// <summary>Substitutions can double a document with each line.</summary>
    private const long SizeMax = 4 << 20;

    private const int DepthMax = 2 * HoconParser.DepthMax;

    private int _substitutionLine;

    public void Resolve(SourceValue value, int depth)
    {
        if (depth + value.Height > DepthMax)
            throw HoconScanner.Error(_substitutionLine, "the substitution refers to itself or is nested too deeply");
        if (value.Size > 0) return;
        long size = 1;
        if (value.GetObject() is { } members)
        {
            foreach (var member in members.Items.Values) Include(member);
        }
        else
        {
            var pieces = new List<IHoconElement>();
            foreach (var part in value.Parts) pieces.Add(ElementOf(part));
            value.NewValue(Join(value, pieces));
        }

        value.Size = size;

        IHoconElement ElementOf(ValuePart part)
        {
            switch (part)
            {
                case ValuePart.Text text:
                    size += text.Value.Length;
                    return new HoconLiteral { Value = text.Value };
                case ValuePart.List list:
                    list.Elements.ForEach(Include);
                    return list.Elements;
                default:
                    var target = Find(((ValuePart.Substitution)part).Path, value.Line, depth);
                    Include(target);
                    return target.IsString() ? new HoconLiteral { Value = target.GetString() ?? "" } : target.Values[0];
            }
        }

        void Include(HoconValue inner)
        {
            var child = (SourceValue)inner;
            Resolve(child, depth + 1);
            value.Height = Math.Max(value.Height, child.Height + 1);
            if ((size += child.Size) > SizeMax) throw HoconScanner.Error(child.Line, "with its substitutions the text exceeds 4 MiB");
        }
    }

    private SourceValue Find(List<string> path, int line, int depth)
    {
        _substitutionLine = line;
        var found = root;
        foreach (string key in path)
        {
            if (!found.IsObject()) Resolve(found, depth + 1);
            found = (SourceValue?)found.GetChildObject(key) ?? throw HoconScanner.Error(
                line, $"${{{string.Join('.', path)}}} is not set in this file; other files and environment variables are not searched");
        }

        return found;
    }

    private IHoconElement Join(SourceValue value, List<IHoconElement> pieces)
    {
        // A lone substitution keeps its type, even null or an object.
        if (value.Parts is [ValuePart.Substitution alone, .. [] or [ValuePart.Text { IsSpace: true }]])
            return Find(alone.Path, value.Line, depth: 0).Values[0];
        if (pieces.Count == 1) return pieces[0];
        if (pieces.TrueForAll(piece => piece.IsString()))
            return new HoconLiteral { Value = string.Concat(pieces.Select(piece => piece.GetString())) };
        var joined = new HoconArray();
        for (int i = 0; i < pieces.Count; i++)
        {
            if (pieces[i] is HoconArray list) joined.AddRange(list);
            else if (value.Parts[i] is not ValuePart.Text { IsSpace: true })
                throw HoconScanner.Error(value.Line, "only strings with strings and lists with lists can be joined");
        }

        return joined;
    }
}
