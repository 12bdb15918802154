using System.Runtime.CompilerServices;
using Microsoft.EntityFrameworkCore.Metadata;

namespace Cluster.Sqlite.EntityFrameworkCore.Rules;

/// <summary>Gives each statement of a model its rules, which are compared with the tables where the statement runs.</summary>
internal sealed class ModelTables
{
    private static readonly ConditionalWeakTable<IModel, ModelTables> Known = [];

    private readonly ModelRules _all, _none;

    /// <summary>By their names in upper case.</summary>
    private readonly Dictionary<string, string> _names = [];

    private ModelTables(IModel model)
    {
        foreach (var table in model.GetRelationalModel().Tables) _names[Statement.Bare(table.Name)] = table.Name;
        _all = new($"{ServerRules.Of(model)}", [.. _names.Values]);
        _none = _all with { Tables = [] };
    }

    public static ModelTables Of(IModel model) => Known.GetValue(model, key => new(key));

    /// <summary>A statement that names none of the tables may reach any of them, through a view or a trigger.</summary>
    public ModelRules RulesOf(Statement statement)
    {
        if (statement.Kind != StatementKind.Query && statement.Sets == Counters.None) return _none;
        string[] named = [.. statement.Tokens.Select(token => _names.GetValueOrDefault(Statement.Bare(token))).OfType<string>().Distinct()];
        return named is [] ? _all : _all with { Tables = named };
    }
}
